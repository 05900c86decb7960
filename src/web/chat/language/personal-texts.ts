import { language } from './language.ts'

const english = {
  thread: 'Thread',
  threadIn: (group: string) => `Thread in ${group}`,
  backTo: (group: string) => `Back to ${group}`,
  replies: (count: number): string => (count === 1 ? '1 reply' : `${count} replies`),
  unread: (count: number) => `${count} new`,
  viewThread: 'View thread',
  follow: 'Follow',
  unfollow: 'Unfollow',
  broadcast: 'Also send to the group',
  all: {
    allowed: '@all notifies all members.',
    forbidden: '@all notifies no one: only admins may use it here.',
    inThread: '@all notifies no one, unless you also send this to the group.'
  },
  empty: {
    threads: 'Threads that you write in or follow appear here.',
    mentions: 'Messages that mention you appear here.',
    saved: 'Save a message from its menu to find it here.'
  },
  more: 'Show more',
  unavailable: 'This message is not available.',
  saved: 'Message saved',
  unsave: 'Remove from saved messages',
  sound: 'Play a sound',
  quiet: 'Quiet hours',
  quietSaved: 'Quiet hours saved',
  from: 'From',
  to: 'Until',
  quietHint: (zone: string) =>
    `No sounds or notifications on any of your devices. Time zone: ${zone}.`
}

const chinese: typeof english = {
  thread: '话题',
  threadIn: group => `${group} 中的话题`,
  backTo: group => `返回 ${group}`,
  replies: count => `${count} 条回复`,
  unread: count => `${count} 条未读`,
  viewThread: '查看话题',
  follow: '关注',
  unfollow: '取消关注',
  broadcast: '同时发送到群组',
  all: {
    allowed: '@all 会通知所有成员。',
    forbidden: '@all 不会通知任何人：此群组仅管理员可以使用。',
    inThread: '只有同时发送到群组，@all 才会通知成员。'
  },
  empty: {
    threads: '你参与或关注的话题会显示在这里。',
    mentions: '提及你的消息会显示在这里。',
    saved: '在消息菜单中收藏的消息会显示在这里。'
  },
  more: '显示更多',
  unavailable: '无法查看此消息。',
  saved: '已收藏',
  unsave: '取消收藏',
  sound: '播放提示音',
  quiet: '免打扰时段',
  quietSaved: '免打扰时段已保存',
  from: '开始',
  to: '结束',
  quietHint: zone => `此时段内，你的所有设备都不会发出提示音或通知。时区：${zone}。`
}

/** The texts of threads, the user's lists and alerts. They load with their screens. */
export const personalTexts = () => ({ en: english, zh: chinese })[language.value]
