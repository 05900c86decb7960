import { language } from './language.ts'

const english = {
  edit: 'edit to',
  recall: 'deletion',
  react: 'reaction',
  unreact: 'removal of reaction',
  pin: 'pin',
  unpin: 'removal of pin'
}

const chinese: typeof english = {
  edit: '编辑为',
  recall: '撤回',
  react: '回应',
  unreact: '取消回应',
  pin: '置顶',
  unpin: '取消置顶'
}

/** The names of the changes to a message, shown while they are not sent. */
export const changeTexts = () => ({ en: english, zh: chinese })[language.value]
