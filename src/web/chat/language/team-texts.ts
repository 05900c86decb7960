import { language } from './language.ts'

const english = {
  findGroups: 'Search public groups',
  noGroups: 'No public groups found.',
  partial: 'Some servers are down, so this list may be incomplete.',
  more: 'Show more',
  members: (count: number) => `${count} ${count === 1 ? 'member' : 'members'}`,
  join: 'Join',
  open: 'Open',
  view: 'View',
  people: 'Email addresses or usernames',
  peopleHint: (max: number) => `Up to ${max}, on separate lines or with commas.`,
  willInvite: (count: number) => `${count} ${count === 1 ? 'person' : 'people'} will be invited`,
  notRead: 'Not an address or a username, and left out:',
  whichColumn: 'Which column has the people to invite?',
  invite: 'Invite',
  mailed: 'Email sent.',
  notMailed: 'The email could not be sent. Share this link instead.',
  passOn: 'Share this link. It can be used once.',
  copy: 'Copy',
  copyAll: 'Copy all links',
  teamLink: 'Team link',
  teamLinkHint: 'Anyone who has this link can join. Copy it now, as it will not be shown again.',
  limit: 'Maximum uses',
  days: 'Days until expiry',
  createLink: 'Create team link',
  linkState: (used: number, limit: number, until: string) =>
    `${used} of ${limit} used, valid until ${until}`,
  revoke: 'Revoke',
  pending: 'Pending invitations',
  linkExpired: 'link no longer works',
  linkSuspended: 'This link does not work, because its creator may no longer invite people.',
  newLink: 'New link',
  revokeQuestion: (name: string) => ({
    title: `Revoke the invitation of ${name}?`,
    text: 'The link stops working, and a new person leaves all groups. A group that they own passes to another member, or is dissolved if nobody can own it. You can invite this person again.',
    action: 'Revoke invitation'
  }),
  notRevoked: 'This person has already signed in, or has a role. Use the console instead.',
  isGuest: 'This person is a guest. Open Guests in the team menu, and choose Make member.',
  guestExpired: 'This guest’s access has expired. Choose a new last day.',
  badExpiry: 'The last day must be within the next ten years.',
  blankName: 'Enter a name for the team.',
  console: 'Manage people and groups in the console',
  welcome: 'Welcome! Create your account.',
  welcomeTo: (team: string) => `Welcome to ${team}`,
  waiting: (count: number) =>
    `You have unread messages in ${count} ${count === 1 ? 'conversation' : 'conversations'}.`,
  invitedTo: (team: string, inviter: string) =>
    inviter ? `${inviter} invited you to join ${team}.` : `You are invited to join ${team}.`,
  done: 'done',
  taken: 'This username is taken.',
  hasAccount: 'This name already has an account or messages. The console can give it a new link.',
  teamOf: (name: string) => `${name}’s team`,
  nameHint: 'Everyone in the team sees it above their conversations.',
  badName: "Usernames can only contain a–z, 0–9 and . _ + ' = -",
  forbidden: 'You do not have permission to invite this person.'
}

const chinese: typeof english = {
  findGroups: '搜索公开群组',
  noGroups: '未找到公开群组。',
  partial: '部分服务器不可用，此列表可能不完整。',
  more: '显示更多',
  members: count => `${count} 位成员`,
  join: '加入',
  open: '打开',
  view: '查看',
  people: '电子邮件地址或用户名',
  peopleHint: max => `最多 ${max} 个，每行一个或用逗号分隔。`,
  willInvite: count => `将邀请 ${count} 人`,
  notRead: '不是邮件地址或用户名，已略过：',
  whichColumn: '要邀请的人在哪一列？',
  invite: '邀请',
  mailed: '已通过邮件发送。',
  notMailed: '邮件发送失败，请转发此链接。',
  passOn: '请转发此链接。它只能使用一次。',
  copy: '复制',
  copyAll: '复制所有链接',
  teamLink: '团队链接',
  teamLinkHint: '任何持有此链接的人都可以加入。链接仅显示这一次。',
  limit: '人数',
  days: '有效天数',
  createLink: '创建团队链接',
  linkState: (used, limit, until) => `已使用 ${used}/${limit}，有效期至 ${until}`,
  revoke: '撤销',
  pending: '待接受的邀请',
  linkExpired: '链接已失效',
  linkSuspended: '此链接无法使用，因为其创建者已无权邀请他人。',
  newLink: '新链接',
  revokeQuestion: name => ({
    title: `撤销对 ${name} 的邀请？`,
    text: '链接将失效，新用户将退出所有群组。其拥有的群组将转给其他成员；若无人可以接任，群组将解散。你可以再次邀请此人。',
    action: '撤销邀请'
  }),
  notRevoked: '此人已经登录过，或拥有角色。请改用控制台。',
  isGuest: '此人是访客。请在团队菜单中打开“访客”，然后选择“转为正式成员”。',
  guestExpired: '此访客的访问权限已到期。请选择新的最后一天。',
  badExpiry: '最后一天必须在未来十年之内。',
  blankName: '请输入团队名称。',
  console: '在控制台中管理成员和群组',
  welcome: '欢迎！请创建你的账号。',
  welcomeTo: team => `欢迎来到 ${team}`,
  waiting: count => `${count} 个会话有未读消息。`,
  invitedTo: (team, inviter) =>
    inviter ? `${inviter} 邀请你加入 ${team}。` : `邀请你加入 ${team}。`,
  done: '已完成',
  taken: '此用户名已被使用。',
  hasAccount: '此用户名已有账号或消息。可以在控制台中为其生成新链接。',
  teamOf: name => `${name}的团队`,
  nameHint: '团队中的每个人都会在会话列表上方看到它。',
  badName: "用户名只能包含 a–z、0–9 和 . _ + ' = -",
  forbidden: '你无权邀请此人。'
}

/** UI strings for invitations and open groups. They are loaded with their screens. */
export const teamTexts = () => ({ en: english, zh: chinese })[language.value]

/** Whether a team still has its default name, in any language. */
export function isGivenName(teamName: string): boolean {
  return [english, chinese].some(({ teamOf }) => teamName.endsWith(teamOf('')))
}
