/**
 * All UI strings in English. Its type forces the other languages to define the same keys. A text
 * with variable parts is a function, so that each language has its own word order and plurals.
 */
import { englishCauses, englishErrors } from './english-errors.ts'

const list = new Intl.ListFormat('en-GB')
const number = new Intl.NumberFormat('en').format

/** Formats a count, such as "1 member" or "5,000 members". */
function count(value: number, noun: string, plural = `${noun}s`): string {
  return `${number(value)} ${value === 1 ? noun : plural}`
}

export type Texts = typeof english

export const english = {
  calls: {
    phone: 'Call a phone number',
    voice: 'Voice call',
    video: 'Video call',
    join: 'Join',
    watch: 'Watch',
    goLive: 'Go live',
    ringing: 'Incoming call',
    over: 'Call handled on another device',
    answered: 'Call answered',
    ended: 'Call ended',
    missed: 'Missed call',
    declined: 'Call declined',
    busy: 'Missed call (busy)',
    failed: 'The call could not connect'
  },
  common: {
    bot: 'Bot',
    cancel: 'Cancel',
    close: 'Close',
    save: 'Save',
    saved: 'Saved',
    delete: 'Delete',
    edit: 'Edit',
    name: 'Name',
    you: 'You',
    notice: 'Notice',
    loading: 'Loading…',
    searching: 'Searching…',
    tryAgain: 'Try again',
    reload: 'Reload the page',
    notLoaded: 'This part of the page could not be loaded.',
    copied: 'Copied',
    copyRefused: 'Your browser blocked copying.',
    today: 'Today',
    yesterday: 'Yesterday',
    writeTo: (name: string) => `Write to ${name}`,
    /** Formats a list of names, such as "ann, bob and 7 others". */
    names: (names: readonly string[], others: number) =>
      list.format(
        others === 0 ? names : [...names, others === 1 ? 'one other' : count(others, 'other')]
      )
  },

  signIn: {
    submit: 'Sign in',
    busy: 'Signing in…',
    password: 'Password',
    token: 'Access token',
    tokenRefused: 'This token is not valid, or it has expired.',
    signedOut: 'You have been signed out. Please sign in again.',
    elsewhere: 'People sign in to this server with another application.',
    unreachable: 'Cannot reach the server. Trying again…',
    demo: 'This is a demo: any name works. To chat with yourself, sign in and choose “Switch user”.',
    stay: 'Stay signed in',
    stayHint: 'Turn this off on a shared computer.',
    sharedHint: 'Nothing is stored. A reload signs you out.'
  },

  signOut: {
    action: 'Sign out',
    unsent: (n: number) =>
      `${n === 1 ? 'One message is' : `${number(n)} messages are`} not sent yet`,
    warning: (n: number) => `If you sign out now, ${n === 1 ? 'it is' : 'they are'} deleted.`,
    confirm: 'Delete and sign out'
  },

  accounts: {
    welcome: (name: string) => `Welcome, ${name}. Choose a password for your account.`,
    reset: 'Choose a new password for your account.',
    fullName: 'Full name',
    userName: 'Username',
    signsInAs: (name: string) => `You sign in as ${name}.`,
    newPassword: 'New password',
    repeatPassword: 'Confirm password',
    passwordHint: (length: number) => `At least ${length} characters. Several words work well.`,
    different: 'The passwords do not match.',
    setPassword: 'Save and sign in',
    forgotten: 'Forgot your password or need an account? Ask an administrator.',
    signInWith: (provider: string) => `Sign in with ${provider}`,
    providerRefused: 'The sign-in was cancelled or has expired. Please try again.',
    providerHint: 'When you leave, also sign out of the account that you use here.',
    title: 'Security',
    devices: 'Your devices',
    thisDevice: 'This device',
    unknownDevice: 'Unknown device',
    online: 'Online',
    lastUsed: (time: string) => `Last used: ${time}`,
    signOutDevice: (name: string) => `Sign out: ${name}`,
    signOutOthers: 'Sign out all other devices',
    signedOut: 'Signed out.',
    currentPassword: 'Current password',
    wrongPassword: 'The current password is incorrect.',
    changePassword: 'Change password',
    changed: 'Password changed. Your other devices were signed out.'
  },

  connection: {
    lost: 'No connection. Messages will be sent when you reconnect.',
    lostKeepOpen: 'No connection. Keep this page open until your messages are sent.',
    sending: (n: number) =>
      `Reconnected. Sending ${n === 1 ? 'one message' : count(n, 'message')}…`,
    tryNow: 'Try now',
    notSent: (n: number) =>
      n === 1 ? 'A message was not sent.' : `${number(n)} messages were not sent.`,
    showNotSent: 'Show',
    ended: (name: string) => `${name} is disconnected`,
    useHere: 'Use here',
    replacedBy: {
      mobile: 'You are now connected on another phone or tablet.',
      desktop: 'You are now connected on another computer.',
      web: 'You are now connected in another browser.',
      bot: 'You are now connected with another program.'
    }
  },

  catchUp: {
    start: 'Catch up',
    reasons: {
      direct: 'Direct message',
      mention: 'You were mentioned',
      thread: 'New replies',
      rest: 'Unread messages'
    },
    toMention: 'Jump to mention',
    next: 'Next:',
    left: (n: number) => `${number(n)} more`,
    last: 'No other unread conversations.',
    done: 'You’re all caught up.',
    end: 'Stop catching up',
    offScreen: 'Unread:',
    firstUnread: (n: number) => `First of ${number(n)} unread`,
    markRead: 'Mark as read'
  },

  list: {
    title: 'Conversations',
    addUser: 'Switch user',
    addUserHint: 'Sign in as another user in a new tab',
    find: 'Search people and groups',
    findPlaceholder: 'Search people and groups',
    findInMessages: 'Search in messages',
    showOlder: (unread: number) =>
      `Show older conversations${unread > 0 ? ` (${number(unread)} unread)` : ''}`,
    folders: { requests: 'Message requests', archived: 'Archived' },
    unread: 'unread',
    unreadCount: (n: number) => `${number(n)} unread`,
    mentions: (n: number) => count(n, 'mention'),
    muted: 'muted',
    pinned: 'pinned',
    draft: 'Draft',
    waiting: 'Not sent yet',
    failed: 'Not sent',
    threadIn: (title: string) => `Thread · ${title}`,
    markAllRead: 'Mark all as read',
    readAllQuestion: {
      title: 'Mark all as read?',
      text: (chats: number, threads: number) =>
        `This includes ${count(chats, 'conversation')}` +
        `${threads > 0 ? ` and ${count(threads, 'thread')}` : ''}. ` +
        'It applies to all your devices, and cannot be undone.',
      action: 'Mark as read'
    },
    dissolved: 'Dissolved',
    formerStates: {
      left: 'No longer a member',
      removed: 'You were removed',
      requested: 'You have asked to join',
      none: 'You are not a member'
    },
    notLoaded: 'The conversations could not be loaded.',
    notConnected: 'Your conversations are shown once you are connected.',
    searchWaits: 'Reconnect to search older conversations.',
    empty: 'No conversations yet. Search for someone to start one.',
    notes: 'Notes to yourself',
    sections: {
      starred: 'Starred',
      groups: 'Groups',
      people: 'Direct messages',
      others: 'Rooms and drafts'
    },
    invalidName: 'No results.',
    nothingOpen: 'Select a conversation, or search for someone to message.'
  },

  team: {
    menu: 'Team menu',
    groups: 'Browse groups',
    invite: 'Invite people',
    rename: 'Name your team',
    firstSteps: 'Get started',
    invited: '(invited)',
    deactivated: '(deactivated)',
    closed: 'Private group',
    guest: 'Guest',
    guests: 'Guests',
    hasGuests: 'Has guests',
    guestHandle: 'Guests cannot change their handle.',
    question: 'Do you want to be notified of new messages?',
    yes: 'Notify me',
    no: 'No, thanks'
  },

  directory: {
    profile: 'Profile',
    handle: 'Handle',
    handleHint: 'Your unique name. People use it to @mention you.',
    status: 'Status',
    choosePicture: 'Upload photo',
    removePicture: 'Remove',
    badPicture: 'This picture cannot be used.',
    listed: 'Show me in search results',
    people: 'People',
    partial: 'Some servers are down, so people may be missing.',
    notLookedUp: (handle: string) =>
      `@${handle} cannot be looked up now. Send again to send it as plain text.`,
    moreMatch: 'Keep typing to see more people.',
    noPeople: 'Other people appear here after their first sign-in.',
    morePeople: 'Show more',
    noMatch: 'No people or groups found.',
    unknown: (name: string) => `“${name}” is not a handle. Choose a person from the suggestions.`
  },

  conversation: {
    withUser: (name: string) => `Conversation with ${name}`,
    ofGroup: (title: string) => `Group ${title}`,
    messagesWith: (name: string) => `Messages with ${name}`,
    messagesIn: (title: string) => `Messages in ${title}`,
    online: 'online',
    typing: 'typing…',
    typists: (names: string, n: number) => `${names} ${n === 1 ? 'is' : 'are'} typing`,
    beginning: (name: string) => `This is the beginning of your conversation with ${name}.`,
    notes: 'This is your own space, for notes, links and files. Only you can see it.',
    newMessages: 'New messages',
    newCount: (n: number) => `${number(n)} new`,
    newest: 'Jump to latest',
    gap: 'Messages may be missing here',
    firstGap: 'If this conversation had earlier messages, they were lost in a server recovery',
    notOnDevice: {
      all: 'These messages are not on this device. They are shown once you are connected.',
      earlier: 'Earlier messages are not on this device.',
      unread: 'Earlier unread messages are not on this device.',
      later: 'Later messages are not on this device.'
    },
    notLoaded: 'The messages could not be loaded.',
    replyBelow: 'Your message is below the unread ones.',
    failedBelow: 'Your message was not sent. It is below the unread ones.',
    pinned: 'Pinned messages',
    allPinned: (n: number) => `All ${n}`,
    blocked: (name: string) => `You have blocked ${name}.`,
    request: (name: string) => `${name} wants to message you.`,
    accept: 'Accept'
  },

  conversationMenu: {
    title: 'Conversation',
    open: 'Conversation menu',
    mute: 'Mute',
    unmute: 'Unmute',
    pin: 'Pin to top',
    unpin: 'Unpin from top',
    star: 'Star',
    unstar: 'Unstar',
    notifications: 'Notifications',
    markRead: 'Mark as read',
    markUnread: 'Mark as unread',
    archive: 'Archive',
    unarchive: 'Unarchive',
    clear: 'Clear messages',
    clearQuestion: {
      title: 'Clear all messages?',
      text: 'This clears them on all your devices. Other people can still see them.',
      action: 'Clear'
    },
    block: 'Block',
    unblock: 'Unblock',
    blockQuestion: (name: string) => ({
      title: `Block ${name}?`,
      text: 'You will no longer get their messages. They will not be notified.',
      action: 'Block'
    })
  },

  composer: {
    outside: 'not in this group',
    commands: 'Commands',
    notifiesAll: 'Notify all members',
    emoji: 'Emoji',
    groups: 'Groups',
    threadOf: (name: string) => `the thread in ${name}`,
    label: (name: string) => `Message to ${name}`,
    placeholder: 'Write a message',
    send: 'Send',
    tooLong: 'This message is too long.',
    size: (bytes: number, limitBytes: number) => `${number(bytes)} of ${number(limitBytes)} bytes`,
    editing: 'Editing message',
    discardQuestion: {
      title: 'Discard your changes?',
      text: 'Your edits will not be saved.',
      action: 'Discard'
    },
    waitsForSet:
      'This conversation is temporarily unavailable. Your messages will be sent when it is back.',
    replying: (name: string) => `Reply to ${name}`,
    insertEmoji: 'Insert emoji',
    formats: {
      bold: 'Bold',
      italic: 'Italic',
      strike: 'Strikethrough',
      code: 'Code',
      quote: 'Quote',
      list: 'Bulleted list'
    }
  },

  message: {
    copyCode: 'Copy code',
    interrupted: 'The bot did not finish this message.',
    states: {
      waiting: 'Not sent yet',
      failed: 'Not sent',
      sent: 'Sent',
      delivered: 'Delivered',
      read: 'Read'
    },
    /** @param name the sender's name, or undefined for the user's own message */
    actions: (name: string | undefined, text: string) =>
      `Actions for the message of ${name ?? 'you'}: ${text}`,
    recalled: 'This message was deleted.',
    recalledBy: (name: string) => `This message was deleted by ${name}.`,
    noticeRecalled: 'This notice was withdrawn.',
    unknownType: 'This page cannot show this type of message.',
    fromBlocked: 'You have blocked this user.',
    forwardedFrom: (name: string, by: string) =>
      `Forwarded from ${name}${by && `, according to ${by}`}`,
    inReplyTo: 'In reply to',
    originalMissing: 'The original message is not available.',
    pinned: 'Pinned',
    edited: 'edited',
    editedAt: (time: string) => `Edited at ${time}`,
    showAll: 'Show all',
    sendAgain: 'Send again'
  },

  notNotified: (names: string) => `Not notified: ${names}`,
  later: {
    title: 'Reminders and scheduled messages',
    remind: 'Remind me',
    remindHint: 'Set a reminder that only you see',
    send: 'Send later',
    unsent: 'A scheduled message was not sent.'
  },
  ownLists: { threads: 'Threads', mentions: 'Mentions', saved: 'Saved' },
  messageMenu: {
    replyInThread: 'Reply in thread',
    profile: 'View profile',
    save: 'Save for later',
    copyLink: 'Copy link',
    react: 'React',
    reactWith: (emoji: string) => `React with ${emoji}`,
    moreReactions: 'More reactions',
    reply: 'Reply',
    copy: 'Copy',
    pin: 'Pin',
    unpin: 'Unpin',
    forward: 'Forward',
    forwardTo: 'Forward to',
    findRecipient: 'Search for a recipient',
    forwarded: (name: string) => `Forwarded to ${name}`,
    readBy: 'Read by',
    read: 'Read',
    notRead: 'Not read yet',
    recall: 'Delete',
    recallQuestion: {
      title: 'Delete this message?',
      text: 'It will be deleted for everyone. This cannot be undone.',
      action: 'Delete'
    }
  },

  files: {
    pictures: (n: number) => (n === 1 ? 'Picture' : count(n, 'picture')),
    count: (n: number) => count(n, 'file'),
    video: 'Video',
    voice: 'Voice message',
    attach: 'Attach files',
    drop: 'Drop files to attach them',
    uploads: 'Uploads',
    notKept: 'The upload was interrupted. Remove this file, and attach it again.',
    asFile: 'Use original file',
    original: 'May contain location data',
    keepsLocation: 'Location data cannot be removed.',
    waiting: 'Will be sent after the upload',
    remove: (name: string) => `Remove ${name}`,
    tooMany: (n: number) => `A message can have at most ${n} files.`,
    tooLarge: (size: string) => `The file is larger than ${size}.`,
    show: 'Show',
    download: (name: string) => `Download ${name}`,
    play: (name: string) => `Play ${name}`,
    pause: 'Pause',
    position: 'Position',
    previous: 'Previous',
    next: 'Next',
    zoom: 'Original size',
    notShown: 'The browser cannot open this file. Try to download it.',
    record: 'Record a voice message',
    recording: 'Recording',
    deleteRecording: 'Delete recording',
    askingMicrophone: 'Waiting for the microphone…',
    noMicrophone: 'No microphone found. Check your browser’s permissions.'
  },

  search: {
    title: 'Search messages',
    label: 'Search terms',
    placeholder: 'Search messages and files',
    sender: 'From',
    anyone: 'Anyone',
    chooseSender: 'Choose a suggested sender, or clear the name.',
    conversation: 'In',
    everywhere: 'All conversations',
    since: 'First day',
    until: 'Last day',
    onlyFiles: 'Files only',
    files: 'Files',
    found: (n: number, hasMore: boolean) =>
      n === 0 && !hasMore
        ? 'No messages found.'
        : `${count(n, 'message')}${hasMore ? ' so far' : ''}`,
    partial: 'Some messages cannot be searched at the moment.',
    older: 'Search older messages',
    date: 'Jump to date',
    openGroup: 'Public group, not joined'
  },

  retention: {
    title: 'Disappearing messages',
    label: 'Messages disappear',
    never: 'Never',
    after: (lifetime: string) => `After ${lifetime}`,
    hint: 'This applies to new messages, for all members. Earlier messages do not change.',
    inForce: (limits: readonly string[]) => `New messages disappear after ${limits.join(' or ')}`,
    server: 'The server',
    newerOnes: (n: number) => `${number(n)} newer ones`,
    turnedOff: (who: string) => `${who} turned disappearing messages off`,
    set: (who: string, limits: readonly string[]) =>
      `${who} set new messages to disappear after ${limits.join(' or ')}`
  },

  group: {
    menu: 'Groups and rooms',
    details: 'Members and settings',
    detailsWithRequests: (n: number) => `Members and settings, ${count(n, 'request')}`,
    members: 'Members',
    memberCount: (n: number) => count(n, 'member'),
    findMember: 'Search members',
    showMore: 'Show more',
    notes: { own: 'you', owner: 'owner', admin: 'admin' },
    /** @param until the formatted end time or date, or undefined for an indefinite mute */
    muted: (until: string | undefined) => (until ? `muted until ${until}` : 'muted'),
    settings: 'Settings',
    requests: 'Join requests',
    requestCount: (n: number) => `${count(n, 'request')} to join`,
    approve: (name: string) => `Approve ${name}`,
    decline: (name: string) => `Decline ${name}`,
    actionsFor: (name: string) => `Actions for ${name}`,
    unmute: 'Unmute',
    muteHour: 'Mute for 1 hour',
    mute: 'Mute indefinitely',
    makeMember: 'Make member',
    makeAdmin: 'Make admin',
    makeOwner: 'Transfer ownership',
    newOwnerQuestion: (name: string) => ({
      title: `Make ${name} the owner?`,
      text: 'You become an admin. Only the new owner can undo this.',
      action: 'Make owner'
    }),
    remove: 'Remove from group',
    removeQuestion: (name: string) => ({
      title: `Remove ${name}?`,
      text: 'Only an admin can add this user again.',
      action: 'Remove'
    }),
    invitation: 'Invitation',
    invitationHint: 'Anyone who opens the link joins the group.',
    invitationLink: 'Invitation link',
    createLink: 'Create link',
    copyLink: 'Copy link',
    revokeLink: 'Revoke',
    leave: 'Leave group',
    succession: (name = 'Another member') => `${name} becomes the owner.`,
    ending: 'The group will be dissolved.',
    endingForOthers:
      'The group will be dissolved for everyone, because guests, bots and deactivated users cannot own it. To keep it, add a member first.',
    leaveQuestion: (consequence: string) => ({
      title: 'Leave group?',
      text: `${consequence} You can still read the messages up to now.`,
      action: 'Leave'
    }),
    dissolve: 'Dissolve group',
    dissolveQuestion: {
      title: 'Dissolve group?',
      text: 'It ends for all members, who can still read its messages. Its name cannot be used again.',
      action: 'Dissolve'
    }
  },

  groupForms: {
    newGroup: 'New group',
    create: 'Create',
    nameHint: 'Others find the group by this name.',
    settings: 'Group settings',
    title: 'Title',
    titleHint: (name: string) => `Shown instead of the name “${name}”.`,
    description: 'Description',
    addPeople: 'Add people',
    add: 'Add',
    people: 'People',
    peoplePlaceholder: 'Find people by name',
    peopleHint: 'Type a name and choose a suggestion.',
    peopleUnchecked: 'Other names are not checked.',
    open: {
      group: {
        title: 'Join by name or link',
        action: 'Open',
        hint: 'Enter a group name or paste an invitation link.'
      },
      room: {
        title: 'Join a room',
        action: 'Join',
        hint: 'Rooms are drop-in chats. Anyone who knows the name can join.'
      }
    },
    invalidName: 'This name is empty or too long.'
  },

  /** Why the user cannot write to a group. */
  groupObstacles: {
    dissolved: 'This group was dissolved.',
    removed: 'You were removed from this group.',
    requested: 'You have asked to join. An admin will decide.',
    withdraw: 'Withdraw',
    left: 'You are no longer in this group.',
    notMember: 'You are not a member.',
    needsInvitation: (reason: string) => `${reason} You need an invitation to join.`,
    join: 'Join',
    askToJoin: 'Ask to join',
    muted: (until: string | undefined) => `You are muted${until ? ` until ${until}` : ''}.`,
    adminsOnly: 'Only admins can post in this group.'
  },

  /** Sentence fragments that describe group changes. */
  groupEvents: {
    ownEnd: 'Your membership ended',
    sentence: (who: string, what: string) => `${who} ${what}`,
    ready: 'This group is ready for new messages',
    you: 'you',
    created: (users: string) => (users ? `created the group with ${users}` : 'created the group'),
    changed: (changes: readonly string[]) => list.format(changes) || 'changed the group',
    added: (users: string) => `added ${users}`,
    joined: 'joined',
    joinedTogether: (users: string) => `${users} joined`,
    left: 'left',
    leftLast: 'left, and the group was dissolved',
    removed: (users: string) => `removed ${users}`,
    roles: {
      owner: (users: string) => `made ${users} the owner`,
      admin: (users: string) => `made ${users} an admin`,
      member: (users: string) => `made ${users} a member`
    },
    muted: (users: string) => `muted ${users}`,
    unmuted: (users: string) => `unmuted ${users}`,
    dissolved: 'dissolved the group',
    requested: 'asked to join',
    declined: (users: string) => `declined the request of ${users}`,
    withdrew: 'withdrew the request to join',
    title: (title: string) => (title ? `renamed the group to “${title}”` : 'removed the title'),
    description: 'changed the description'
  },

  groupChoices: {
    joining: {
      label: 'Who can join',
      values: { closed: 'Invited people', approval: 'Anyone, if approved', open: 'Anyone' },
      events: {
        closed: 'made the group private',
        approval: 'let anyone ask to join',
        open: 'made the group public'
      }
    },
    history: {
      label: 'New members see',
      values: { joined: 'Only new messages', all: 'All messages' },
      events: {
        joined: 'hid earlier messages from new members',
        all: 'showed earlier messages to new members'
      }
    },
    reading: {
      label: 'Who can read without joining',
      values: { members: 'No one', anyone: 'Anyone who could join and see all messages' },
      events: {
        members: 'required people to join before they read',
        anyone: 'let people read the group without joining'
      }
    },
    posting: {
      label: 'Who can post',
      values: { members: 'All members', admins: 'Only admins' },
      events: { members: 'allowed all members to post', admins: 'restricted posting to admins' }
    },
    adding: {
      label: 'Who can add people',
      values: { members: 'All members', admins: 'Only admins' },
      events: { members: 'let all members add people', admins: 'let only admins add people' }
    },
    alerting: {
      label: 'Who can use @all',
      values: { members: 'All members', admins: 'Only admins' },
      events: { members: 'let all members use @all', admins: 'let only admins use @all' }
    },
    slowMode: {
      label: 'Slow mode',
      values: {
        off: 'Off',
        '10s': '10 seconds',
        '30s': '30 seconds',
        '1m': '1 minute',
        '5m': '5 minutes',
        '15m': '15 minutes',
        '1h': '1 hour'
      },
      events: {
        off: 'turned slow mode off',
        '10s': 'set slow mode to 10 seconds',
        '30s': 'set slow mode to 30 seconds',
        '1m': 'set slow mode to 1 minute',
        '5m': 'set slow mode to 5 minutes',
        '15m': 'set slow mode to 15 minutes',
        '1h': 'set slow mode to 1 hour'
      }
    },
    status: {
      label: 'Status',
      values: { active: 'Active', archived: 'Archived' },
      events: { active: 'unarchived the group', archived: 'archived the group' }
    },
    formerMembers: {
      label: 'Former members can read',
      values: { auto: 'The team’s default', keep: 'What they could read', nothing: 'Nothing' },
      events: {
        auto: 'reset what former members can read',
        keep: 'let former members keep their history',
        nothing: 'hid the history from former members'
      }
    }
  },

  room: {
    kind: 'Room',
    label: (name: string) => `Room ${name}`,
    listeners: (n: number) => `${number(n)} here`,
    entering: 'joining…',
    outside: 'not in the room',
    copyLink: 'Copy room link',
    leave: 'Leave room',
    beginning: 'Anyone can join this room. You only see messages sent while you are here.',
    readOnly: 'This room is read-only.'
  },

  settings: {
    title: 'Settings',
    sections: 'Sections'
  },

  appearance: { title: 'Appearance' },

  notifications: {
    title: 'Notifications',
    message: 'New message',
    mention: 'You were mentioned.',
    withdrawn: 'A message was removed.',
    test: 'Notifications work on this device.',
    inGroup: (name: string, group: string) => `${name} in ${group}`
  },

  privacy: { title: 'Privacy' },

  shortcuts: { title: 'Shortcuts' },

  /** @param text the error message, in English */
  causes: englishCauses,
  errors: englishErrors
}
