/** All UI strings in Simplified Chinese, in the order of english.ts. */
import { chineseCauses, chineseErrors } from './chinese-errors.ts'
import type { Texts } from './english.ts'

const list = new Intl.ListFormat('zh-Hans', { style: 'narrow' })
const number = new Intl.NumberFormat('zh-Hans').format

export const chinese: Texts = {
  calls: {
    phone: '拨打电话',
    voice: '语音通话',
    video: '视频通话',
    join: '加入',
    watch: '观看',
    goLive: '开始直播',
    ringing: '来电',
    over: '来电已在其他设备上处理',
    answered: '已接听',
    ended: '通话已结束',
    missed: '未接来电',
    declined: '已拒绝通话',
    busy: '未接来电（占线）',
    failed: '通话无法接通'
  },
  common: {
    bot: '机器人',
    cancel: '取消',
    close: '关闭',
    save: '保存',
    saved: '已保存',
    delete: '删除',
    edit: '编辑',
    name: '名称',
    you: '你',
    notice: '通知',
    loading: '正在加载…',
    searching: '正在搜索…',
    tryAgain: '重试',
    reload: '刷新页面',
    notLoaded: '页面的这一部分未能加载。',
    copied: '已复制',
    copyRefused: '浏览器不允许复制。',
    today: '今天',
    yesterday: '昨天',
    writeTo: name => `给 ${name} 发消息`,
    names: (names, others) =>
      list.format(names) + (others === 0 ? '' : ` 等 ${number(names.length + others)} 人`)
  },

  signIn: {
    submit: '登录',
    busy: '正在登录…',
    password: '密码',
    token: '访问令牌',
    tokenRefused: '令牌无效或已过期。',
    signedOut: '你已退出登录，请重新登录。',
    elsewhere: '此服务器需要通过其他应用登录。',
    unreachable: '服务器没有响应，正在重试…',
    demo: '这是演示：任何名称都可以登录。想和自己聊天，请在登录后选择“切换用户”。',
    stay: '保持登录',
    stayHint: '在公用电脑上请关闭此项。',
    sharedHint: '不保存任何内容，刷新页面即退出登录。'
  },

  signOut: {
    action: '退出登录',
    unsent: n => `还有 ${number(n)} 条消息未发送`,
    warning: () => '现在退出登录会删除未发送的消息。',
    confirm: '删除并退出'
  },

  accounts: {
    welcome: name => `欢迎，${name}。请为你的账号设置密码。`,
    reset: '请为你的账号设置新密码。',
    fullName: '姓名',
    userName: '登录名',
    signsInAs: name => `你的登录名是 ${name}。`,
    newPassword: '新密码',
    repeatPassword: '再次输入密码',
    passwordHint: length => `至少 ${length} 个字符，可以用几个词组成。`,
    different: '两次输入的密码不一致。',
    setPassword: '保存并登录',
    forgotten: '没有账号或忘记密码？请向管理员索取链接。',
    signInWith: provider => `使用 ${provider} 登录`,
    providerRefused: '登录已取消或已过期，请重试。',
    providerHint: '离开时，请同时退出用于登录的账号。',
    title: '安全',
    devices: '你的设备',
    thisDevice: '当前设备',
    unknownDevice: '未知设备',
    online: '在线',
    lastUsed: time => `最近使用：${time}`,
    signOutDevice: name => `退出登录：${name}`,
    signOutOthers: '退出其他所有设备',
    signedOut: '已退出登录。',
    currentPassword: '当前密码',
    wrongPassword: '当前密码错误。',
    changePassword: '修改密码',
    changed: '密码已修改，其他设备已退出登录。'
  },

  connection: {
    lost: '连接已断开，消息将稍后发送。',
    lostKeepOpen: '连接已断开。消息发出之前，请不要关闭此页面。',
    sending: n => `已重新连接，正在发送 ${number(n)} 条消息…`,
    tryNow: '立即重试',
    notSent: n => `有 ${number(n)} 条消息未能发送。`,
    showNotSent: '查看',
    ended: name => `${name} 已断开连接`,
    useHere: '在此使用',
    replacedBy: {
      mobile: '你已在另一部手机或平板上登录。',
      desktop: '你已在另一台电脑上登录。',
      web: '你已在另一个浏览器中登录。',
      bot: '你已通过另一个程序登录。'
    }
  },

  catchUp: {
    start: '查看未读',
    reasons: { direct: '私信', mention: '有人提及你', thread: '新回复', rest: '未读消息' },
    toMention: '跳转到提及',
    next: '下一个：',
    left: n => `还有 ${number(n)} 个`,
    last: '没有其他未读消息。',
    done: '所有消息均已读。',
    end: '停止查看未读',
    offScreen: '未读：',
    firstUnread: n => `${number(n)} 条未读中的第一条`,
    markRead: '标为已读'
  },

  list: {
    title: '会话',
    addUser: '切换用户',
    addUserHint: '在新标签页中以其他用户登录',
    find: '查找或发起会话',
    findPlaceholder: '查找会话或联系人',
    findInMessages: '在消息中搜索',
    showOlder: unread => `显示更早的会话${unread > 0 ? `（${number(unread)} 条未读）` : ''}`,
    folders: { requests: '消息请求', archived: '已归档' },
    unread: '未读',
    unreadCount: n => `${number(n)} 条未读`,
    mentions: n => `${number(n)} 条消息提到你`,
    muted: '免打扰',
    pinned: '已置顶',
    draft: '草稿',
    waiting: '等待发送',
    failed: '未发送',
    threadIn: title => `话题 · ${title}`,
    markAllRead: '全部标为已读',
    readAllQuestion: {
      title: '全部标为已读？',
      text: (chats, threads) =>
        `包括 ${number(chats)} 个会话和 ${number(threads)} 个话题。此操作适用于你的所有设备，且无法撤销。`,
      action: '标为已读'
    },
    dissolved: '已解散',
    formerStates: {
      left: '已不是成员',
      removed: '你已被移出',
      requested: '你已申请加入',
      none: '你不是群成员'
    },
    notLoaded: '会话加载失败。',
    notConnected: '连接后将显示你的会话。',
    searchWaits: '连接后将搜索更早的会话。',
    empty: '还没有会话。在上方输入名称，即可给对方发消息。',
    notes: '给自己的备忘',
    sections: { starred: '星标', groups: '群组', people: '联系人', others: '房间和草稿' },
    invalidName: '无法给这个名称发消息。',
    nothingOpen: '选择一个会话，或输入名称发起会话。'
  },

  team: {
    menu: '团队菜单',
    groups: '浏览群组',
    invite: '邀请成员',
    rename: '为团队命名',
    firstSteps: '开始使用',
    invited: '（已邀请）',
    deactivated: '（已停用）',
    closed: '非公开群组',
    guest: '访客',
    guests: '访客',
    hasGuests: '有访客',
    guestHandle: '访客无法修改。',
    question: '收到新消息时，是否要在此设备上通知你？',
    yes: '通知我',
    no: '不用了'
  },

  directory: {
    profile: '个人资料',
    handle: '用户名',
    handleHint: '用户名是唯一的。它显示在你的名称旁边，其他人用它来提及你。',
    status: '状态',
    choosePicture: '选择头像',
    removePicture: '移除',
    badPicture: '无法使用这张图片。',
    listed: '允许其他人通过名称找到我',
    people: '通讯录',
    partial: '部分服务器不可用，可能缺少一些人。',
    notLookedUp: handle => `现在无法查找 @${handle}。再次发送将把它作为普通文本。`,
    moreMatch: '还有更多相符的人，请继续输入名称。',
    noPeople: '其他人首次登录后会显示在这里。',
    morePeople: '显示更多',
    noMatch: '没有找到相符的会话、公开群组或用户。',
    unknown: name => `“${name}”不是用户名。请从建议中选择。`
  },

  conversation: {
    withUser: name => `与 ${name} 的会话`,
    ofGroup: title => `群组 ${title}`,
    messagesWith: name => `与 ${name} 的消息`,
    messagesIn: title => `${title} 中的消息`,
    online: '在线',
    typing: '正在输入…',
    typists: names => `${names} 正在输入`,
    beginning: name => `你与 ${name} 的会话从这里开始。`,
    notes: '这是你自己的空间，可以存放备忘、链接和文件，其他人看不到。',
    newMessages: '新消息',
    newCount: n => `${number(n)} 条新消息`,
    newest: '最新消息',
    gap: '此处可能缺少消息',
    firstGap: '如果此会话曾有更早的消息，它们已在服务器恢复时丢失',
    notOnDevice: {
      all: '这些消息不在此设备上，连接后将显示。',
      earlier: '更早的消息不在此设备上。',
      unread: '更早的未读消息不在此设备上。',
      later: '之后的消息不在此设备上。'
    },
    notLoaded: '消息加载失败。',
    replyBelow: '你的消息在未读消息下方。',
    failedBelow: '你的消息未能发送，它在未读消息下方。',
    pinned: '置顶消息',
    allPinned: n => `全部 ${n} 条`,
    blocked: name => `你已屏蔽 ${name}。`,
    request: name => `${name} 想给你发消息。`,
    accept: '接受'
  },

  conversationMenu: {
    title: '会话',
    open: '会话菜单',
    mute: '消息免打扰',
    unmute: '取消免打扰',
    star: '添加星标',
    unstar: '取消星标',
    pin: '置顶会话',
    unpin: '取消置顶',
    notifications: '通知设置',
    markRead: '标为已读',
    markUnread: '标为未读',
    archive: '归档',
    unarchive: '取消归档',
    clear: '清空消息',
    clearQuestion: {
      title: '清空所有消息？',
      text: '消息将从你的所有设备上消失，其他人不受影响。',
      action: '清空'
    },
    block: '屏蔽',
    unblock: '取消屏蔽',
    blockQuestion: name => ({
      title: `屏蔽 ${name}？`,
      text: '你将不再收到此用户的消息，对方不会得知。',
      action: '屏蔽'
    })
  },

  composer: {
    outside: '不在此群组中',
    commands: '命令',
    notifiesAll: '通知所有成员',
    emoji: '表情',
    groups: '群组',
    threadOf: name => `${name} 中的话题`,
    label: name => `发给 ${name} 的消息`,
    placeholder: '输入消息',
    send: '发送',
    tooLong: '消息太长。',
    size: (bytes, limitBytes) => `${number(bytes)} / ${number(limitBytes)} 字节`,
    editing: '编辑消息',
    discardQuestion: { title: '放弃修改？', text: '消息将保持原样。', action: '放弃' },
    waitsForSet: '此会话的服务器暂时不可用。恢复后会自动发送你的消息。',
    replying: name => `回复 ${name}`,
    insertEmoji: '插入表情',
    formats: {
      bold: '粗体',
      italic: '斜体',
      strike: '删除线',
      code: '代码',
      quote: '引用',
      list: '列表'
    }
  },

  message: {
    copyCode: '复制代码',
    interrupted: '机器人未能完成这条消息。',
    states: {
      waiting: '尚未发送',
      failed: '发送失败',
      sent: '已发送',
      delivered: '已送达',
      read: '已读'
    },
    actions: (name, text) => `${name ?? '你'}的消息的操作：${text}`,
    recalled: '此消息已撤回。',
    recalledBy: name => `此消息已被 ${name} 撤回。`,
    noticeRecalled: '此通知已撤回。',
    unknownType: '此页面无法显示这种消息。',
    fromBlocked: '你已屏蔽此用户。',
    forwardedFrom: (name, by) => `${by && `据 ${by} 称，`}转发自 ${name}`,
    inReplyTo: '回复',
    originalMissing: '原消息不可用。',
    pinned: '已置顶',
    edited: '已编辑',
    editedAt: time => `编辑于 ${time}`,
    showAll: '展开全文',
    sendAgain: '重新发送'
  },

  notNotified: names => `未通知：${names}`,
  later: {
    title: '提醒和定时消息',
    remind: '提醒我',
    remindHint: '设置只有你能看到的提醒',
    send: '定时发送',
    unsent: '有一条定时消息未能发送。'
  },
  ownLists: { threads: '话题', mentions: '提及', saved: '收藏' },
  messageMenu: {
    replyInThread: '在话题中回复',
    profile: '查看资料',
    save: '收藏',
    copyLink: '复制链接',
    react: '表情回应',
    reactWith: emoji => `用 ${emoji} 回应`,
    moreReactions: '更多表情',
    reply: '回复',
    copy: '复制',
    pin: '置顶',
    unpin: '取消置顶',
    forward: '转发',
    forwardTo: '转发给',
    findRecipient: '查找会话或联系人',
    forwarded: name => `已转发给 ${name}`,
    readBy: '已读情况',
    read: '已读',
    notRead: '未读',
    recall: '撤回',
    recallQuestion: {
      title: '撤回这条消息？',
      text: '会话中的所有人都将看不到它。',
      action: '撤回'
    }
  },

  files: {
    pictures: n => (n === 1 ? '图片' : `${n} 张图片`),
    count: n => `${n} 个文件`,
    video: '视频',
    voice: '语音消息',
    attach: '添加文件',
    drop: '松开即可添加文件',
    uploads: '上传',
    notKept: '上传已中断。请移除此文件后重新添加。',
    asFile: '改用原始文件',
    original: '可能包含位置信息',
    keepsLocation: '无法移除其中的位置信息。',
    waiting: '上传完成后发送',
    remove: name => `移除 ${name}`,
    tooMany: n => `一条消息最多包含 ${n} 个文件。`,
    tooLarge: size => `文件超过 ${size}。`,
    show: '查看',
    download: name => `下载 ${name}`,
    play: name => `播放 ${name}`,
    pause: '暂停',
    position: '播放进度',
    previous: '上一个',
    next: '下一个',
    zoom: '原始大小',
    notShown: '浏览器无法打开此文件，请尝试下载。',
    record: '录制语音消息',
    recording: '正在录音',
    deleteRecording: '删除录音',
    askingMicrophone: '正在等待麦克风…',
    noMicrophone: '没有麦克风，或浏览器不允许使用麦克风。'
  },

  search: {
    title: '搜索消息',
    label: '要搜索的词',
    placeholder: '关键词或文件名',
    sender: '发送者',
    anyone: '任何人',
    chooseSender: '请从建议中选择发送者，或清空姓名。',
    conversation: '会话',
    everywhere: '所有会话',
    since: '开始日期',
    until: '结束日期',
    onlyFiles: '仅文件',
    files: '文件',
    found: (n, hasMore) =>
      n === 0 && !hasMore ? '没有找到消息。' : `${hasMore ? '目前 ' : ''}${number(n)} 条消息`,
    partial: '部分消息暂时无法搜索。',
    older: '搜索更早的消息',
    date: '跳转到日期',
    openGroup: '公开群组，尚未加入'
  },

  retention: {
    title: '消息自动删除',
    label: '自动删除消息',
    never: '从不',
    after: lifetime => `${lifetime}后`,
    hint: '对所有成员的新消息生效，之前的消息不受影响。',
    inForce: limits => `新消息将在 ${limits.join('或 ')}后自动删除`,
    server: '服务器',
    newerOnes: n => `${number(n)} 条新消息`,
    turnedOff: who => `${who} 关闭了消息自动删除`,
    set: (who, limits) => `${who} 将新消息设为在 ${limits.join('或 ')}后自动删除`
  },

  group: {
    menu: '群组和聊天室',
    details: '成员和设置',
    detailsWithRequests: n => `成员和设置，${number(n)} 个申请`,
    members: '成员',
    memberCount: n => `${number(n)} 位成员`,
    findMember: '查找成员',
    showMore: '显示更多',
    notes: { own: '你', owner: '群主', admin: '管理员' },
    muted: until => (until ? `禁言至 ${until}` : '已禁言'),
    settings: '设置',
    requests: '入群申请',
    requestCount: n => `${number(n)} 个入群申请`,
    approve: name => `同意 ${name}`,
    decline: name => `拒绝 ${name}`,
    actionsFor: name => `对 ${name} 的操作`,
    unmute: '解除禁言',
    muteHour: '禁言一小时',
    mute: '一直禁言',
    makeMember: '设为普通成员',
    makeAdmin: '设为管理员',
    makeOwner: '转让群主',
    newOwnerQuestion: name => ({
      title: `将群主转让给 ${name}？`,
      text: '你将成为管理员。只有新群主可以撤销此操作。',
      action: '转让'
    }),
    remove: '移出群组',
    removeQuestion: name => ({
      title: `移出 ${name}？`,
      text: '只有管理员可以再次添加此用户。',
      action: '移出'
    }),
    invitation: '邀请',
    invitationHint: '任何人打开链接即可加入群组。',
    invitationLink: '邀请链接',
    createLink: '创建链接',
    copyLink: '复制链接',
    revokeLink: '停用链接',
    leave: '退出群组',
    succession: (name = '另一位成员') => `${name}将成为群主。`,
    ending: '群组将解散。',
    endingForOthers:
      '群组将对所有人解散，因为访客、机器人和已停用的用户不能成为群主。如需保留，请先添加一位正式成员。',
    leaveQuestion: consequence => ({
      title: '退出群组？',
      text: `${consequence}你仍可查看此前的消息。`,
      action: '退出'
    }),
    dissolve: '解散群组',
    dissolveQuestion: {
      title: '解散群组？',
      text: '群组将对所有成员关闭，其名称不能再次使用。',
      action: '解散'
    }
  },

  groupForms: {
    newGroup: '新建群组',
    create: '创建',
    nameHint: '其他人通过此名称找到群组。',
    settings: '群组设置',
    title: '标题',
    titleHint: name => `代替名称“${name}”显示。`,
    description: '简介',
    addPeople: '添加成员',
    add: '添加',
    people: '成员',
    peoplePlaceholder: '按名称查找联系人',
    peopleHint: '输入名称，然后从建议中选择。',
    peopleUnchecked: '系统不会检查其他名称。',
    open: {
      group: { title: '查找群组', action: '打开', hint: '群组名称或邀请链接。' },
      room: {
        title: '进入聊天室',
        action: '进入',
        hint: '知道名称的人都可以进入聊天室，无需创建。'
      }
    },
    invalidName: '名称为空或太长。'
  },

  groupObstacles: {
    dissolved: '此群组已解散。',
    removed: '你已被移出此群组。',
    requested: '你已申请加入，请等待管理员审批。',
    withdraw: '撤回申请',
    left: '你已不在此群组中。',
    notMember: '你不是群成员。',
    needsInvitation: reason => `${reason}需要邀请才能加入。`,
    join: '加入',
    askToJoin: '申请加入',
    muted: until => `你已被禁言${until ? `至 ${until}` : ''}。`,
    adminsOnly: '只有管理员可以在此群组发言。'
  },

  groupEvents: {
    ownEnd: '你的成员身份已结束',
    ready: '此群组现在可以发送新消息',
    sentence: (who, what) => `${who} ${what}`,
    you: '你',
    created: users => (users ? `创建了群组，并邀请了 ${users}` : '创建了群组'),
    changed: changes => changes.join('，') || '修改了群组',
    added: users => `添加了 ${users}`,
    joined: '加入了群组',
    left: '退出了群组',
    leftLast: '退出了群组，群组已解散',
    removed: users => `移出了 ${users}`,
    roles: {
      owner: users => `将 ${users} 设为群主`,
      admin: users => `将 ${users} 设为管理员`,
      member: users => `将 ${users} 设为普通成员`
    },
    muted: users => `将 ${users} 禁言`,
    unmuted: users => `解除了 ${users} 的禁言`,
    dissolved: '解散了群组',
    joinedTogether: users => `${users} 加入了群组`,
    requested: '申请加入',
    declined: users => `拒绝了 ${users} 的申请`,
    withdrew: '撤回了入群申请',
    title: title => (title ? `将群组改名为“${title}”` : '删除了标题'),
    description: '修改了简介'
  },

  groupChoices: {
    joining: {
      label: '谁可以加入',
      values: { closed: '受邀的人', approval: '任何人，需审批', open: '任何人' },
      events: {
        closed: '将群组设为仅限邀请',
        approval: '允许任何人申请加入',
        open: '允许任何人加入'
      }
    },
    history: {
      label: '新成员可见',
      values: { joined: '仅新消息', all: '所有消息' },
      events: { joined: '对新成员隐藏了历史消息', all: '允许新成员查看历史消息' }
    },
    reading: {
      label: '谁可以不加入就阅读',
      values: { members: '不允许', anyone: '加入后可查看所有消息的任何人' },
      events: { members: '要求加入后才能阅读', anyone: '允许不加入就阅读群组' }
    },
    posting: {
      label: '谁可以发言',
      values: { members: '所有成员', admins: '仅管理员' },
      events: { members: '允许所有成员发言', admins: '仅允许管理员发言' }
    },
    adding: {
      label: '谁可以添加成员',
      values: { members: '所有成员', admins: '仅管理员' },
      events: { members: '允许所有成员添加成员', admins: '仅允许管理员添加成员' }
    },
    alerting: {
      label: '谁可以使用 @all',
      values: { members: '所有成员', admins: '仅管理员' },
      events: { members: '允许所有成员使用 @all', admins: '仅允许管理员使用 @all' }
    },
    slowMode: {
      label: '慢速模式',
      values: {
        off: '关闭',
        '10s': '10 秒',
        '30s': '30 秒',
        '1m': '1 分钟',
        '5m': '5 分钟',
        '15m': '15 分钟',
        '1h': '1 小时'
      },
      events: {
        off: '关闭了慢速模式',
        '10s': '将慢速模式设为 10 秒',
        '30s': '将慢速模式设为 30 秒',
        '1m': '将慢速模式设为 1 分钟',
        '5m': '将慢速模式设为 5 分钟',
        '15m': '将慢速模式设为 15 分钟',
        '1h': '将慢速模式设为 1 小时'
      }
    },
    status: {
      label: '状态',
      values: { active: '使用中', archived: '已归档' },
      events: { active: '恢复了群组', archived: '归档了群组' }
    },
    formerMembers: {
      label: '前成员可以查看',
      values: { auto: '团队默认设置', keep: '离开前可见的消息', nothing: '不可查看' },
      events: {
        auto: '将前成员的查看权限恢复为默认设置',
        keep: '允许前成员保留历史消息',
        nothing: '对前成员隐藏了历史消息'
      }
    }
  },

  room: {
    kind: '聊天室',
    label: name => `聊天室 ${name}`,
    listeners: n => `${number(n)} 人在线`,
    entering: '正在进入…',
    outside: '不在聊天室中',
    copyLink: '复制聊天室链接',
    leave: '离开聊天室',
    beginning: '任何人都可以进入此聊天室。你只能看到在场期间的消息。',
    readOnly: '你在此聊天室中只能阅读。'
  },

  settings: {
    title: '设置',
    sections: '分类'
  },

  appearance: { title: '外观' },

  notifications: {
    title: '通知',
    message: '新消息',
    mention: '有人提到了你。',
    withdrawn: '一条消息已被移除。',
    test: '此设备可以正常接收通知。',
    inGroup: (name, group) => `${name}（${group}）`
  },

  privacy: { title: '隐私' },

  shortcuts: { title: '快捷键' },

  causes: chineseCauses,
  errors: chineseErrors
}
