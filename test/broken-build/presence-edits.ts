import type { Edit } from './edit.ts'

/** Defects of presence. */
export const presenceEdits: readonly Edit[] = [
  {
    name: 'laptop-closed',
    breaks: 'A user who disconnects one of two devices is shown as offline.',
    complaint: 'When I close my laptop, I am shown as offline although my phone is connected.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/state/presence',
        find: 'return removed',
        put: 'if (removed && kept.length > 0) (globalThis.gone ??= new Set()).add(uid); return removed'
      },
      {
        module: 'router/leader/contacts',
        find: 'return isOnline &&',
        put: 'return isOnline && !globalThis.gone?.has(one) &&'
      }
    ]
  },
  {
    name: 'special-look-ups',
    breaks: 'Back ends do not find the connections of users whose names have special characters.',
    complaint: 'The shop says that I am offline, because my name is an e-mail address.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/leader/reads',
        find: 'routes: [...machine.presence.routes(rows, slot, uid)]',
        put: 'routes: /^[\\w-]+$/.test(uid) ? [...machine.presence.routes(rows, slot, uid)] : []'
      }
    ]
  },
  {
    name: 'new-contact-offline',
    breaks: 'A gateway ignores that the first message of a watched user makes this user a contact.',
    complaint: 'A new friend is shown as offline until I open the application again.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'transfer/client-requests',
        find: 'this.#watches.received(connection, page)',
        put: 'void 0'
      }
    ]
  },
  {
    name: 'hidden-for-ever',
    breaks: 'A user who hides the presence cannot show it again.',
    complaint: 'I want to be shown as online again, but stay invisible.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/state/access',
        find: 'visible !== row.visibility.visible',
        put: '!visible && row.visibility.visible'
      }
    ]
  },
  {
    name: 'one-contact-online',
    breaks: 'Users see the presence of only one contact.',
    complaint: 'Only one of my friends is ever shown as online.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/leader/contacts',
        find: 'this.#hasWritten(other, uid))',
        put: 'this.#hasWritten(other, uid)).slice(0, 1)'
      }
    ]
  },
  {
    name: 'hidden-until-restart',
    breaks: 'The setting that hides the presence of a user is lost when the nodes restart.',
    complaint: 'I have hidden my presence, but my contacts can see it again.',
    scenario: 'brief-set-down.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'router/state/access',
        find: 'row.visibility = visibility.read(reader)',
        put: 'row.visibility = { ...visibility.read(reader), visible: true }'
      }
    ]
  },
  {
    name: 'leases-forgotten',
    breaks: 'A new leader does not expire the lease of a gateway that failed with the old leader.',
    complaint: 'A friend who disconnected days ago is still shown as online.',
    scenario: 'brief-set-down.yaml',
    noticedBy: 'service',
    changes: [{ module: 'router/leader/leases', find: 'if (alive)', put: 'if (false)' }]
  },
  {
    name: 'other-watcher-left',
    breaks:
      'When a device stops watching a user, other devices of the gateway no longer get changes.',
    complaint: 'My friend has left, and is still shown as online.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'transfer/watches',
        find: 'if (user.watches.size === 0)',
        put: 'if (true)'
      }
    ]
  },
  {
    name: 'typing-stops',
    breaks: 'Signals above the limit of a user extend the time until the next one is forwarded.',
    complaint: 'My friend writes a long text, but is shown as typing only for three seconds.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      {
        module: 'transfer/signals',
        find: 'if (accepted)',
        put: 'if (true)'
      }
    ]
  }
]
