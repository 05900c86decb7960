import type { Edit } from './edit.ts'

/** Defects of messages and conversations. */
export const messageEdits: readonly Edit[] = [
  {
    name: 'many-conversations',
    breaks: 'A user has at most 32 conversations.',
    complaint: 'Some of my conversations are missing on my new phone.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/state/user-index',
        find: 'for (; page * sessionsPerRow <',
        put: 'for (; page === 0 && page * sessionsPerRow <'
      }
    ]
  },
  {
    name: 'short-history',
    breaks: 'A read of history returns only the newest hundred messages of a conversation.',
    complaint: 'I cannot scroll up to the messages of last week.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/leader/reads',
        find: 'const start = Math.max(first, 1)',
        put: 'const start = Math.max(first, 1, this.#latest([session]).cursors[0].msgid - 99)'
      }
    ]
  },
  {
    name: 'no-late-receipts',
    breaks: 'No receipt is sent for messages that a device fetches when it reconnects.',
    complaint: 'My friend has received my message, but it is never shown as delivered.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'transfer/client-requests',
        find: 'this.push(connection, page)',
        put: '{ this.push(connection, page); const sent = connection.unacked?.get(page.session); if (sent) sent.isOwn = true }'
      },
      {
        module: 'router/leader/message-pages',
        find: 'this.#receipts.add({ uid, session, msgid: after })',
        put: 'void 0'
      }
    ]
  },
  {
    name: 'special-names',
    breaks: 'Messages are not pushed to users whose names have special characters.',
    complaint: 'I sign in with my e-mail address, and messages arrive half a minute late.',
    scenario: 'everyday.yaml',
    noticedBy: 'delivery',
    changes: [
      {
        module: 'router/leader/delivery',
        find: 'for (const route of machine.presence.routes(',
        put: 'if (/[^a-z0-9-]/i.test(members[i])) continue; for (const route of machine.presence.routes('
      }
    ]
  },
  {
    name: 'long-conversations',
    breaks: 'Only the first 64 messages of a conversation are pushed.',
    complaint: 'Messages of my best friend arrive half a minute late.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'transfer/transfer',
        find: 'for (const connId of connIds)',
        put: 'if (!(page.messages[0]?.msgid > 64)) for (const connId of connIds)'
      }
    ]
  },
  {
    name: 'ranges-overlap',
    breaks: 'Reserved ranges of sequence numbers overlap.',
    complaint: 'Two orders have the same number.',
    scenario: 'everyday.yaml',
    noticedBy: 'sequences',
    changes: [
      {
        module: 'router/leader/sequence-allocator',
        find: 'allocation.next += count',
        put: 'allocation.next += 1'
      }
    ]
  },
  {
    name: 'scroll-up-gap',
    breaks: 'Clients lack a message between two pages of history.',
    complaint: 'A message is missing when I scroll up.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    inClients: true,
    changes: [
      {
        module: 'client/page-before',
        find: 'const end = await read(before, 1)',
        put: 'before--; const end = await read(before, 1)'
      }
    ]
  },
  {
    name: 'no-notes',
    breaks: 'Users cannot write to themselves.',
    complaint: 'I cannot write notes to myself.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'logic/logic',
        find: 'peerOf(parts, uid) === undefined',
        put: 'peerOf(parts, uid) === undefined || peerOf(parts, uid) === uid'
      }
    ]
  },
  {
    name: 'key-for-another',
    breaks: 'A message with a reused key is acknowledged as a duplicate although its text differs.',
    complaint: 'The shop has confirmed an order that does not exist.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/state/router-machine',
        find: 'first.type !== type ||',
        put: 'first.type !== type &&'
      }
    ]
  },
  {
    name: 'long-links',
    breaks: 'Links of more than 255 bytes are refused.',
    complaint: 'I cannot send photos.',
    scenario: 'everyday.yaml',
    noticedBy: 'serving',
    changes: [
      {
        module: 'logic/logic',
        find: 'body.length > bodyLimitBytes',
        put: 'body.length > (type === 2 ? 255 : bodyLimitBytes)'
      }
    ]
  },
  {
    name: 'home-set-only',
    breaks: 'History is not read from a copy while the home set of the conversation is down.',
    complaint: 'Loading old messages takes many seconds.',
    scenario: 'brief-set-down.yaml',
    noticedBy: 'reading',
    changes: [
      {
        module: 'route/history-reads',
        find: "this.#ask(read, 'home', 'copy', 'home')",
        put: "this.#ask(read, 'home')"
      }
    ]
  },
  {
    name: 'long-names',
    breaks: 'Ids of conversations have the limit of other names in most requests.',
    complaint: 'I cannot open the conversation with a colleague who has a long name.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'protocol/layouts',
        find: 'session = text(hardLimits.sessionBytes)',
        put: 'session = text(hardLimits.nameBytes)'
      }
    ]
  },
  {
    name: 'last-key-only',
    breaks: 'Only the newest key of a user in a conversation is remembered.',
    complaint: 'My order was placed twice.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/state/dedup',
        find: 'keyWindow = 255',
        put: 'keyWindow = 1'
      }
    ]
  },
  {
    name: 'unread-again',
    breaks: 'A device that marks earlier messages as read moves the read cursor back.',
    complaint: 'Messages that I have read are unread again.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/state/read-cursors',
        find: 'if (msgid <= member.readTo)',
        put: 'if (msgid < member.readTo) { member.readTo = msgid; member.seen = msgid } if (msgid <= member.readTo)'
      }
    ]
  },
  {
    name: 'receipts-in-list',
    breaks: 'The conversation list shows receipts of users who have never written.',
    complaint: 'Others can see that I have read their advertisements.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/state/read-cursors',
        find: 'const isShown = isContact(row, position)',
        put: 'const isShown = true'
      }
    ]
  },
  {
    name: 'large-messages-late',
    breaks: 'A device that reconnects gets one page of a conversation per heartbeat.',
    complaint: 'After a flight, my photos arrive one by one, each half a minute after the other.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/leader/message-pages',
        find: 'whole: msgid > latest',
        put: 'whole: true'
      }
    ]
  },
  {
    name: 'large-last-messages',
    breaks: 'The conversation list ends with its first page if the last messages are large.',
    complaint: 'Half of my conversations are missing.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/leader/conversation-list',
        find: 'following > conversations.length',
        put: 'following > listed.length'
      }
    ]
  },
  {
    name: 'receipts-after-reload',
    breaks: 'The conversation list lacks receipts that are not stored yet.',
    complaint: 'After a reload, my message is no longer shown as delivered.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/leader/reads',
        find: '!this.#settles(from, request)',
        put: 'true'
      }
    ]
  },
  {
    name: 'answered-at-once',
    breaks: 'The receipt for a message is late if its receiver answers at once.',
    complaint: 'The bot has answered, but my question is not shown as delivered.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'transfer/connection',
        find: 'known.isOwn &&= isOwn',
        put: 'known.isOwn = isOwn'
      }
    ]
  }
]
