import { language } from './language.ts'

const english = {
  when: 'Date and time',
  choices: 'Suggested times',
  inMinutes: 'In 20 minutes',
  inHour: 'In 1 hour',
  tomorrow: 'Tomorrow morning',
  monday: 'Monday morning',
  zone: (zone: string) => `Time zone: ${zone}. It also works while your devices are off.`,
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
  showList: 'Show it',
  unknownCommand: (name: string, isChecked: boolean) => ({
    title: 'Nothing was sent',
    text: `${isChecked ? `/${name} is not a command here.` : `The command /${name} cannot be checked now.`} If you send it as a message, everyone in this conversation can read it.`,
    action: 'Send as a message'
  }),
  errors: {
    ALREADY_SENT: 'It is too late: it has already been sent.',
    SCHEDULED_NOT_FOUND: 'It no longer exists.',
    SCHEDULE_MISSED: 'The server could not send it within a day.',
    SCHEDULE_RESTORED:
      'The server was restored from older data. Check whether it should still be sent.',
    STORAGE_QUOTA_EXCEEDED: 'You have too many reminders and scheduled messages.'
  }
}

const chinese: typeof english = {
  when: '日期和时间',
  choices: '建议的时间',
  inMinutes: '20 分钟后',
  inHour: '1 小时后',
  tomorrow: '明天上午',
  monday: '周一上午',
  zone: zone => `时区：${zone}。设备关机时同样有效。`,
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
  showList: '查看',
  unknownCommand: (name, isChecked) => ({
    title: '尚未发送',
    text: `${isChecked ? `此处没有 /${name} 这个命令。` : `目前无法确认命令 /${name}。`}如果作为消息发送，此会话中的所有人都能看到。`,
    action: '作为消息发送'
  }),
  errors: {
    ALREADY_SENT: '来不及了：它已经发送。',
    SCHEDULED_NOT_FOUND: '它已不存在。',
    SCHEDULE_MISSED: '服务器未能在一天内发送。',
    SCHEDULE_RESTORED: '服务器已从较早的数据恢复。请确认是否仍需发送。',
    STORAGE_QUOTA_EXCEEDED: '你的提醒和定时消息过多。'
  }
}

/** The texts of reminders, scheduled messages and commands. They load with their screens. */
export const laterTexts = () => ({ en: english, zh: chinese })[language.value]
