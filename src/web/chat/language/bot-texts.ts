import { language } from './language.ts'

/** UI strings for streams and incoming webhooks. They are loaded with their screens. */
const english = {
  writing: 'writing…',
  webhooks: 'Incoming webhooks',
  hint: 'Apps can post to this group through a secret, Slack-compatible URL.',
  name: 'Sender name',
  create: 'Create webhook',
  address: 'Webhook URL',
  shownOnce: 'Copy the URL now. It will not be shown again. Anyone who has it can post here.',
  copy: 'Copy URL',
  createdBy: (name: string) => `created by ${name}`,
  takenOver: (admin: string, creator: string) =>
    `taken over by ${admin}; ${creator} may still know the address`,
  stopping: (names: string[]) =>
    names.length === 1
      ? `Your webhook ${names[0]} stops working.`
      : `Your webhooks ${names.join(', ')} stop working.`,
  suspended: 'suspended: it or its creator is banned, or it is not a member',
  remove: (name: string) => `Remove the webhook ${name}`,
  removeQuestion: (name: string) => ({
    title: `Remove ${name}?`,
    text: 'Its URL will stop working. Its messages will be kept.',
    action: 'Remove'
  })
}

const chinese: typeof english = {
  writing: '正在生成…',
  webhooks: '传入 Webhook',
  hint: '程序可以通过保密地址，以 Slack 的格式向本群发送消息。',
  name: '发送者名称',
  create: '创建 Webhook',
  address: 'Webhook 地址',
  shownOnce: '请立即复制，此地址不会再次显示。任何持有该地址的人都可以在本群发消息。',
  copy: '复制地址',
  createdBy: name => `由 ${name} 创建`,
  takenOver: (admin, creator) => `已由 ${admin} 接管；${creator} 可能仍知道该地址`,
  stopping: names => `你的 Webhook（${names.join('、')}）将停止工作。`,
  suspended: '已暂停：它或其创建者已被封禁，或它已不是群成员',
  remove: name => `移除 Webhook ${name}`,
  removeQuestion: name => ({
    title: `移除 ${name}？`,
    text: '其地址将失效，已发送的消息会保留。',
    action: '移除'
  })
}

export const botTexts = () => ({ en: english, zh: chinese })[language.value]
