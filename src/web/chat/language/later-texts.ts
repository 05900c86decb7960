import { language } from './language.ts'

const english = {
  when: 'Date and time',
  choices: 'Suggested times',
  inMinutes: 'In 20 minutes',
  inHour: 'In 1 hour',
  tomorrow: 'Tomorrow morning',
  monday: 'Monday morning',
  zone: (zone: string) => `Time zone: ${zone}. Works while you are offline.`,
  signOutHolds: 'Signing out puts scheduled messages on hold.',
  badTime: 'Choose a time in the future, at most a year ahead.',
  note: 'Remind me to',
  optionalNote: 'Note (optional)',
  message: 'Message',
  setReminder: 'Set reminder',
  schedule: 'Schedule',
  reminderSet: (time: string) => `You will be reminded on ${time}.`,
  scheduled: (time: string) => `The message will be sent on ${time}.`,
  waitForFiles: 'Wait until the files are uploaded.',
  empty:
    'Choose “Remind me” in the menu of a message, type /remind, or write a message and choose “Send later”.',
  reminder: 'Reminder',
  to: (place: string) => `To ${place}`,
  notSent: 'Not sent.',
  edit: { message: 'Edit scheduled message', reminder: 'Edit reminder' },
  remove: {
    message: {
      title: 'Delete scheduled message',
      text: 'It will not be sent, and its text is deleted.',
      action: 'Delete'
    },
    reminder: { title: 'Delete reminder', text: 'You will not be reminded.', action: 'Delete' }
  },
  here: 'Scheduled',
  sendNow: 'Send now',
  sending: 'Sending…',
  pending: 'Not scheduled yet. Waiting for a connection…',
  snooze: 'Snooze',
  markDone: 'Mark as done',
  done: 'Done',
  snoozed: 'Snoozed',
  deleting: 'Will be deleted once you are connected. Until then it may still be sent.',
  unconfirmed: 'No answer from the server, so this may or may not have worked. You can try again.',
  doubts: {
    time: 'No clear future time was found. Choose one below.',
    recurring: 'Recurring reminders are not supported. You can set a one-time reminder.',
    others: 'You can only set reminders for yourself.'
  },
  showList: 'View message',
  unknownCommand: (name: string, isChecked: boolean) => ({
    title: 'Nothing was sent',
    text: `${isChecked ? `/${name} is not a command here.` : `The command /${name} cannot be checked now.`} If you send it as a message, everyone in this conversation can read it.`,
    action: 'Send as a message'
  }),
  errors: {
    ALREADY_SENT: 'It has already been sent. Edit or delete the message instead.',
    SCHEDULED_NOT_FOUND: 'It no longer exists. Schedule a new one.',
    SCHEDULE_MISSED: 'It could not be sent on time. Send it now, or choose a new time.',
    SCHEDULE_SIGNED_OUT:
      'It was scheduled on a device that has been signed out. Send it now, or edit it to confirm.',
    SCHEDULE_RESTORED:
      'The server was restored from older data. Check whether it should still be sent.',
    STORAGE_QUOTA_EXCEEDED: 'You have too many reminders and scheduled messages. Delete some.'
  }
}

const chinese: typeof english = {
  when: '日期和时间',
  choices: '建议的时间',
  inMinutes: '20 分钟后',
  inHour: '1 小时后',
  tomorrow: '明天上午',
  monday: '周一上午',
  zone: zone => `时区：${zone}。离线时同样有效。`,
  signOutHolds: '退出登录后，定时消息需重新确认。',
  badTime: '请选择一年以内的未来时间。',
  note: '提醒内容',
  optionalNote: '备注（可选）',
  message: '消息',
  setReminder: '设置提醒',
  schedule: '定时',
  reminderSet: time => `将于 ${time} 提醒你。`,
  scheduled: time => `消息将于 ${time} 发送。`,
  waitForFiles: '请等待文件上传完成。',
  empty: '可在消息菜单中选择“提醒我”、输入 /remind，或写好消息后选择“定时发送”。',
  reminder: '提醒',
  to: place => `发给 ${place}`,
  notSent: '未发送。',
  edit: { message: '编辑定时消息', reminder: '编辑提醒' },
  remove: {
    message: { title: '删除定时消息', text: '此消息不会发送，内容也会被删除。', action: '删除' },
    reminder: { title: '删除提醒', text: '你将不会收到此提醒。', action: '删除' }
  },
  here: '定时消息',
  sendNow: '立即发送',
  sending: '正在发送…',
  pending: '尚未设置，正在等待连接…',
  snooze: '稍后提醒',
  markDone: '标为完成',
  done: '已完成',
  snoozed: '已推迟',
  deleting: '连接后将删除，在此之前仍可能发送。',
  unconfirmed: '服务器没有响应，无法确认操作是否成功。你可以重试。',
  doubts: {
    time: '未能识别出明确的未来时间，请在下方选择。',
    recurring: '不支持重复提醒。你可以设置一次性提醒。',
    others: '你只能为自己设置提醒。'
  },
  showList: '查看',
  unknownCommand: (name, isChecked) => ({
    title: '尚未发送',
    text: `${isChecked ? `此处没有 /${name} 这个命令。` : `目前无法确认命令 /${name}。`}如果作为消息发送，此会话中的所有人都能看到。`,
    action: '作为消息发送'
  }),
  errors: {
    ALREADY_SENT: '它已经发送。请编辑或撤回该消息。',
    SCHEDULED_NOT_FOUND: '它已不存在。请重新设置。',
    SCHEDULE_MISSED: '未能按时发送。请立即发送，或另选时间。',
    SCHEDULE_SIGNED_OUT: '设置此消息的设备已退出登录。请立即发送，或编辑以确认。',
    SCHEDULE_RESTORED: '服务器已从较早的数据恢复。请确认是否仍需发送。',
    STORAGE_QUOTA_EXCEEDED: '你的提醒和定时消息过多。请删除一些。'
  }
}

/** UI strings for reminders, scheduled messages and commands. They load with their screens. */
export const laterTexts = () => ({ en: english, zh: chinese })[language.value]
