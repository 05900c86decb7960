import { language } from './language.ts'

const english = {
  lost: {
    restored: (time: string | undefined) =>
      time === undefined
        ? 'The server was restored to an earlier state. Recent messages may be missing.'
        : `The server was restored to ${time}. Messages sent after that are missing.`,
    show: (count: number) => `Show ${count} saved on this device`,
    title: 'Lost messages',
    about:
      'The server no longer has these messages or their attachments. You can read and copy them here.',
    discard: {
      title: 'Delete from this device',
      text: 'These may be the only copies of the messages.',
      action: 'Delete'
    }
  },
  thread: 'Thread',
  threadIn: (group: string) => `Thread in ${group}`,
  backTo: (group: string) => `Back to ${group}`,
  closeThread: 'Close thread',
  replies: (count: number): string => (count === 1 ? '1 reply' : `${count} replies`),
  unread: (count: number) => `${count} new`,
  viewThread: 'View thread',
  follow: 'Follow',
  unfollow: 'Unfollow',
  broadcast: 'Also send to group',
  all: {
    allowed: (name: string) => `${name} notifies all members, even those who are away.`,
    forbidden: (name: string) => `${name} notifies no one: only admins may use it here.`,
    inThread: (name: string) => `${name} notifies no one, unless you also send this to the group.`
  },
  editNotifiesNoOne: 'People you mention in an edit are not notified.',
  outside: (people: string, count: number) =>
    `${people} ${count === 1 ? 'is' : 'are'} not in this group.`,
  adminAdds: 'Only admins can add people.',
  addOutsiders: 'Add to group',
  notifies: {
    repeat: 'If you add them, your message is sent again to notify them.',
    mention: 'If you add them, a new message mentions them.',
    direct:
      'If you add them, they get a direct message from you, because the group is in slow mode.'
  },
  slowMode: (pause: string) => `Slow mode: ${pause} between your messages.`,
  slowWait: (clock: string) => `Slow mode: you can send again in ${clock}.`,
  largeGroup: 'In a group of this size, your default includes only mentions.',
  notifyOf: 'Notify me about',
  levels: { all: 'All messages', mentions: 'Mentions and followed threads', nothing: 'Nothing' },
  userLevels: {
    all: 'All messages',
    mentions: 'Direct messages, mentions and followed threads',
    nothing: 'Nothing'
  },
  defaultLevel: (level: string) => `My default (${level})`,
  levelHint: 'This applies to badges, sounds and notifications on all your devices.',
  userLevelHint:
    'This applies to badges, sounds and notifications on all your devices. You can override it for each conversation.',
  empty: {
    threads: 'Threads you reply to or follow appear here.',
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
  quietDays: 'Quiet all day on',
  zoneFollows: 'It is updated automatically.',
  quietHint: (zone: string) =>
    `No sounds or notifications on any of your devices. Time zone: ${zone}.`
}

const chinese: typeof english = {
  lost: {
    restored: time =>
      time === undefined
        ? '服务器已恢复到较早的状态，最近的消息可能已丢失。'
        : `服务器已恢复到 ${time}，之后发送的消息已丢失。`,
    show: count => `查看此设备保存的 ${count} 条`,
    title: '丢失的消息',
    about: '服务器上已没有这些消息及其附件。你可以在这里阅读和复制。',
    discard: { title: '从此设备删除', text: '这可能是这些消息仅存的副本。', action: '删除' }
  },
  thread: '话题',
  threadIn: group => `${group} 中的话题`,
  backTo: group => `返回 ${group}`,
  closeThread: '关闭话题',
  replies: count => `${count} 条回复`,
  unread: count => `${count} 条未读`,
  viewThread: '查看话题',
  follow: '关注',
  unfollow: '取消关注',
  broadcast: '同时发送到群组',
  all: {
    allowed: name => `${name} 会通知所有成员，包括不在线的成员。`,
    forbidden: name => `${name} 不会通知任何人：此群组仅管理员可以使用。`,
    inThread: name => `只有同时发送到群组，${name} 才会通知成员。`
  },
  editNotifiesNoOne: '编辑时新增的提及不会通知对方。',
  outside: people => `${people} 不在此群组中。`,
  adminAdds: '仅管理员可以添加成员。',
  addOutsiders: '添加到群组',
  notifies: {
    repeat: '添加后，你的消息会再次发送以通知对方。',
    mention: '添加后，一条新消息会提及对方。',
    direct: '群组处于慢速模式，添加后对方会收到你的私信。'
  },
  slowMode: pause => `慢速模式：每 ${pause}可发送一条消息。`,
  slowWait: clock => `慢速模式：${clock} 后可再次发送。`,
  largeGroup: '在这种规模的群组中，默认只通知提及。',
  notifyOf: '通知范围',
  levels: { all: '所有消息', mentions: '提及和关注的话题', nothing: '不通知' },
  userLevels: { all: '所有消息', mentions: '私聊、提及和关注的话题', nothing: '不通知' },
  defaultLevel: level => `使用默认设置（${level}）`,
  levelHint: '此设置适用于你所有设备上的角标、提示音和通知。',
  userLevelHint: '此设置适用于你所有设备上的角标、提示音和通知。每个会话也可以单独设置。',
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
  quietDays: '全天免打扰',
  zoneFollows: '时区会跟随你正在使用的设备。',
  quietHint: zone => `此时段内，你的所有设备都不会发出提示音或通知。时区：${zone}。`
}

/** UI strings for threads, the user's lists and alerts. They load with their screens. */
export const personalTexts = () => ({ en: english, zh: chinese })[language.value]
