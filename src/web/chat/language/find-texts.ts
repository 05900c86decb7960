import { language } from './language.ts'

const english = {
  operators: 'Filter with from:@name, in:#group, before:2026-03-01 or has:file.',
  unknownPerson: (name: string) => `No person has the handle “${name}”.`,
  unknownPlace: (name: string) =>
    `You have no conversation “${name}”, and no public group has this name.`,
  badDate: (text: string) => `“${text}” is not a date such as 2026-03-01.`,
  unknownOperator: (text: string) =>
    `Unknown filter “${text}”. Use words, from:, in:, before:, after:, on: and has:file.`,
  needsWords: 'Add a word, a sender or has:file.',
  reached: (day: string) => `Reached: ${day}.`,
  stop: 'Stop searching',
  filters: 'Filters',
  day: 'Day',
  jump: 'Jump',
  noneSince: 'There are no messages from this day on.',
  messagesOf: 'Find messages',
  write: 'Write a message'
}

const chinese: typeof english = {
  operators: '可用 from:@用户名、in:#群组、before:2026-03-01 或 has:file 缩小范围。',
  unknownPerson: name => `没有用户名为“${name}”的人。`,
  unknownPlace: name => `没有名为“${name}”的会话或公开群组。`,
  badDate: text => `“${text}”不是有效日期，请写成 2026-03-01 的形式。`,
  unknownOperator: text =>
    `不支持“${text}”。请使用关键词、from:、in:、before:、after:、on: 和 has:file。`,
  needsWords: '请输入关键词、发送者或 has:file。',
  reached: day => `已搜索到：${day}。`,
  stop: '停止搜索',
  filters: '筛选',
  day: '日期',
  jump: '跳转',
  noneSince: '从这一天起没有消息。',
  messagesOf: '查找消息',
  write: '发消息'
}

/** UI strings for search, jump to date, and profiles. They load with their screens. */
export const findTexts = () => ({ en: english, zh: chinese })[language.value]
