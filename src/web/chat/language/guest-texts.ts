import { language } from './language.ts'

const english = {
  about: 'A guest sees only the chosen groups and their members.',
  person: 'E-mail address or user name',
  groups: 'Groups',
  chooseGroup: 'Choose at least one group.',
  lastDay: 'Last day of the access',
  lastDayHint: 'Leave it empty for access without an end.',
  invite: 'Invite the guest',
  present: 'All guests',
  none: 'There are no guests.',
  until: (day: string) => `until ${day}`,
  endless: 'without an end',
  states: { invited: 'invited', expired: 'expired', deactivated: 'deactivated' },
  change: 'Change access',
  furtherGroups: 'Add to further groups',
  promote: 'Make a member',
  promoteQuestion: (name: string) => ({
    title: `Make ${name} a member?`,
    text: 'Members see all people and open groups. This cannot be undone.',
    action: 'Make a member'
  })
}

const chinese: typeof english = {
  about: '访客只能看到所选群组及其成员。',
  person: '电子邮件地址或用户名',
  groups: '群组',
  chooseGroup: '请至少选择一个群组。',
  lastDay: '访问权限的最后一天',
  lastDayHint: '留空表示永不到期。',
  invite: '邀请访客',
  present: '所有访客',
  none: '还没有访客。',
  until: day => `有效期至 ${day}`,
  endless: '永不到期',
  states: { invited: '已邀请', expired: '已到期', deactivated: '已停用' },
  change: '修改权限',
  furtherGroups: '添加到其他群组',
  promote: '转为正式成员',
  promoteQuestion: name => ({
    title: `将 ${name} 转为正式成员？`,
    text: '正式成员可以看到所有人和公开群组。此操作无法撤销。',
    action: '转为正式成员'
  })
}

/** The texts with which an administrator manages guests. They are loaded with their screens. */
export const guestTexts = () => ({ en: english, zh: chinese })[language.value]
