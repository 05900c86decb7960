import { language } from './language.ts'

const english = {
  edit: 'edit to',
  recall: 'deletion',
  react: 'reaction',
  unreact: 'removal of reaction',
  pin: 'pin',
  unpin: 'removal of pin',
  undo: 'Undo',
  downloadWaits: 'You can download this file when you are connected again.',
  editedElsewhere: 'You have edited this message on another device in the meantime.',
  forwardWaits: (name: string) => `It will be forwarded to ${name} after your upload.`,
  forwardWaitsOffline: (name: string) => `It will be forwarded to ${name} when you are connected.`,
  notForwarded: (reason: string) => `The message was not forwarded. ${reason}`
}

const chinese: typeof english = {
  edit: '编辑为',
  recall: '撤回',
  react: '回应',
  unreact: '取消回应',
  pin: '置顶',
  unpin: '取消置顶',
  undo: '撤销',
  downloadWaits: '恢复连接后才能下载此文件。',
  editedElsewhere: '你已在其他设备上编辑过这条消息。',
  forwardWaits: name => `上传完成后将转发给 ${name}。`,
  forwardWaitsOffline: name => `恢复连接后将转发给 ${name}。`,
  notForwarded: reason => `消息未转发。${reason}`
}

/** The names of the changes to a message, shown while they are not sent. */
export const changeTexts = () => ({ en: english, zh: chinese })[language.value]
