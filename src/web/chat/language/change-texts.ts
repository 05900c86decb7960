import { language } from './language.ts'

const english = {
  edit: 'edit to',
  recall: 'deletion',
  react: 'reaction',
  unreact: 'removal of reaction',
  pin: 'pin',
  unpin: 'removal of pin',
  forwardWaits: (name: string) => `It will be forwarded to ${name} after your upload.`
}

const chinese: typeof english = {
  edit: '编辑为',
  recall: '撤回',
  react: '回应',
  unreact: '取消回应',
  pin: '置顶',
  unpin: '取消置顶',
  forwardWaits: name => `上传完成后将转发给 ${name}。`
}

/** The names of the changes to a message, shown while they are not sent. */
export const changeTexts = () => ({ en: english, zh: chinese })[language.value]
