import { language } from './language.ts'

const english = {
  emoji: {
    title: 'Emoji',
    find: 'Search emoji',
    none: 'No emoji found.',
    tone: 'Skin tone',
    groups: {
      frequent: 'Frequent',
      smileys: 'Smileys',
      people: 'People',
      nature: 'Animals and nature',
      food: 'Food and drink',
      travel: 'Travel and places',
      activities: 'Activities',
      objects: 'Objects',
      symbols: 'Symbols',
      flags: 'Flags'
    }
  },
  appearance: {
    theme: 'Theme',
    themes: { system: 'System default', light: 'Light', dark: 'Dark' },
    layout: 'Layout',
    layouts: { standard: 'Standard', bubbles: 'Bubbles', compact: 'Compact' },
    list: 'Conversations',
    lists: { auto: 'Automatic', sections: 'In sections', recent: 'Newest first' },
    language: 'Language',
    browserLanguage: 'Browser default'
  },
  privacy: {
    visible: 'Show when I am online',
    firstMessage: 'Messages from new people',
    firstMessageChoices: { allow: 'Allow', request: 'Ask me first' },
    groupAdds: 'Who can add me to groups',
    groupAddsChoices: { everyone: 'Anyone', contacts: 'People I have messaged', none: 'No one' },
    data: 'Your data',
    dataHint:
      'A file with your profile, settings and all messages that you can read. It lists attachments, but does not contain them.',
    download: 'Download my data',
    partialData: 'Some servers are down, so the file may be incomplete. Try again later.',
    blocked: 'Blocked',
    noneBlocked: 'You have not blocked anyone.',
    unblock: (name: string) => `Unblock ${name}`
  },
  shortcuts: {
    actions: {
      find: 'Switch to a conversation',
      neighbour: 'Previous or next conversation',
      unread: 'Previous or next unread conversation',
      page: 'Scroll messages',
      search: 'Search messages',
      edit: 'Edit your last message',
      newLine: 'New line',
      styles: 'Bold, italic, code',
      cancel: 'Cancel a reply or an edit',
      readAll: 'Mark all as read',
      settings: 'Settings',
      list: 'Keyboard shortcuts'
    }
  },
  notifications: {
    enable: 'Show notifications',
    showsText: 'Show message previews',
    off: 'This device can show new messages, even when the page is closed.',
    push: {
      pending: 'New messages are shown while this page is open.',
      subscribed: 'New messages are shown on this device, even when the page is closed.',
      taken: 'Only while this page is open: another user of this browser gets them otherwise.',
      disabled: 'Only while this page is open: the server sends no push notifications.',
      unsupported: 'Only while this page is open: this browser has no push notifications.',
      failed: 'Only while this page is open: push notifications could not be set up.'
    },
    takeOver: 'Notify me instead',
    sendTest: 'Send a test',
    testSent: 'Test notification sent.',
    testFailed: 'The server could not reach the push service of this browser.',
    denied: 'Notifications are blocked. Allow them in your browser settings.',
    needsHttps: 'Notifications require HTTPS.',
    unavailable:
      'This browser does not support notifications. On an iPhone or iPad, add the page to the Home Screen first.'
  }
}

const chinese: typeof english = {
  emoji: {
    title: '表情',
    find: '搜索表情',
    none: '没有找到表情。',
    tone: '肤色',
    groups: {
      frequent: '常用',
      smileys: '笑脸',
      people: '人物',
      nature: '动物与自然',
      food: '食物与饮料',
      travel: '旅行与地点',
      activities: '活动',
      objects: '物品',
      symbols: '符号',
      flags: '旗帜'
    }
  },
  appearance: {
    theme: '主题',
    themes: { system: '跟随系统', light: '浅色', dark: '深色' },
    layout: '布局',
    layouts: { standard: '标准', bubbles: '气泡', compact: '紧凑' },
    list: '会话列表',
    lists: { auto: '自动', sections: '分组显示', recent: '最新在前' },
    language: '语言',
    browserLanguage: '跟随浏览器'
  },
  privacy: {
    visible: '显示我的在线状态',
    firstMessage: '陌生人的消息',
    firstMessageChoices: { allow: '直接开始会话', request: '作为消息请求' },
    groupAdds: '谁可以将我加入群组',
    groupAddsChoices: { everyone: '任何人', contacts: '我联系过的人', none: '都不可以' },
    data: '你的数据',
    dataHint: '一个包含你的资料、设置和所有可读消息的文件。其中会列出附件，但不包含附件本身。',
    download: '下载我的数据',
    partialData: '部分服务器不可用，文件可能不完整。请稍后重试。',
    blocked: '已屏蔽',
    noneBlocked: '你没有屏蔽任何人。',
    unblock: name => `取消屏蔽 ${name}`
  },
  shortcuts: {
    actions: {
      find: '切换会话',
      neighbour: '上一个或下一个会话',
      unread: '查看未读：上一个或下一个',
      page: '滚动消息',
      search: '搜索消息',
      edit: '编辑你的上一条消息',
      newLine: '换行',
      styles: '粗体、斜体、代码',
      cancel: '取消回复或编辑',
      readAll: '全部标为已读',
      settings: '设置',
      list: '显示此列表'
    }
  },
  notifications: {
    enable: '开启通知',
    showsText: '显示消息内容',
    off: '此设备可以显示新消息，页面关闭后也可以。',
    push: {
      pending: '此页面打开时，会显示新消息。',
      subscribed: '此设备会显示新消息，页面关闭后也会显示。',
      taken: '仅在页面打开时通知：页面关闭后，此浏览器接收另一位用户的通知。',
      disabled: '仅在页面打开时通知：服务器未开启推送。',
      unsupported: '仅在页面打开时通知：此浏览器不支持推送。',
      failed: '仅在页面打开时通知：推送设置失败。'
    },
    takeOver: '改为通知我',
    sendTest: '发送测试通知',
    testSent: '测试通知已发送。',
    testFailed: '服务器无法连接此浏览器的推送服务。',
    denied: '本页面的通知已被屏蔽。请在浏览器设置中允许通知。',
    needsHttps: '通知需要以 https 开头的地址。',
    unavailable: '此浏览器不显示本页面的通知。在 iPhone 或 iPad 上，请先将页面添加到主屏幕。'
  }
}

/** UI strings for the settings and the emoji picker. They load with these dialogs. */
export const dialogTexts = () => ({ en: english, zh: chinese })[language.value]
