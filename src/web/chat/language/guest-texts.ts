import { language } from './language.ts'

const english = {
  about: 'A guest sees only the chosen groups and their members.',
  person: 'Email address or username',
  address: 'Email address',
  signsIn: 'Share this link. Your guest signs in with this email address.',
  history: {
    all: (group: string) => `Guests can read all past messages and files in ${group}.`,
    joined: (group: string) => `In ${group}, guests only see messages sent after they joined.`,
    unknown: (group: string) => `Guests may be able to read past messages in ${group}.`
  },
  demote: 'Convert a member',
  confirmDemote: 'Convert to guest',
  demoteWarning:
    'They will leave all other groups and permanently lose access to past messages there, on all devices. Groups without another active member are deleted.',
  hasRole: 'Administrators can only be converted in the console.',
  groups: 'Groups',
  chooseGroup: 'Choose at least one group.',
  lastDay: 'Last day of access',
  lastDayHint: 'Leave empty for no expiry.',
  keptLastDayHint: 'Leave empty for no expiry. A guest who is invited again keeps their last day.',
  invite: 'Invite guest',
  present: 'All guests',
  none: 'No guests yet.',
  until: (day: string) => `until ${day}`,
  endless: 'No expiry',
  states: { invited: 'invited', expired: 'expired', deactivated: 'deactivated' },
  change: 'Change access',
  promote: 'Make member',
  promoteQuestion: (name: string) => ({
    title: `Make ${name} a member?`,
    text: 'Members can see everyone and join public groups.',
    action: 'Make member'
  })
}

const chinese: typeof english = {
  about: '访客只能看到所选群组及其成员。',
  person: '电子邮件地址或用户名',
  address: '电子邮件地址',
  signsIn: '请转发此链接。访客使用此邮件地址登录。',
  history: {
    all: group => `访客可以查看 ${group} 的全部历史消息和文件。`,
    joined: group => `在 ${group} 中，访客只能看到加入之后的消息。`,
    unknown: group => `访客可能可以查看 ${group} 的历史消息。`
  },
  demote: '将成员转为访客',
  confirmDemote: '转为访客',
  demoteWarning:
    '对方将退出其他所有群组，并在所有设备上永久失去这些群组的历史消息。没有其他正式成员的群组将被解散。',
  hasRole: '管理员只能在控制台中转为访客。',
  groups: '群组',
  chooseGroup: '请至少选择一个群组。',
  lastDay: '访问权限的最后一天',
  lastDayHint: '留空表示永不到期。',
  keptLastDayHint: '留空表示永不到期。再次邀请的访客保留原有期限。',
  invite: '邀请访客',
  present: '所有访客',
  none: '还没有访客。',
  until: day => `有效期至 ${day}`,
  endless: '永不到期',
  states: { invited: '已邀请', expired: '已到期', deactivated: '已停用' },
  change: '修改权限',
  promote: '转为正式成员',
  promoteQuestion: name => ({
    title: `将 ${name} 转为正式成员？`,
    text: '正式成员可以看到所有人和公开群组。',
    action: '转为正式成员'
  })
}

/** UI strings for guest management. They are loaded with their screens. */
export const guestTexts = () => ({ en: english, zh: chinese })[language.value]
