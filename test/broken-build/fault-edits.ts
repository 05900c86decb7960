import type { Edit } from './edit.ts'

/** Defects that users notice only during a fault or an operation, or because of it. */
export const faultEdits: readonly Edit[] = [
  {
    name: 'no-pushes-degraded',
    breaks: 'A gateway ignores pushes while a replica of its set is down.',
    complaint: 'During maintenance, messages arrive half a minute late.',
    scenario: 'node-down.yaml',
    noticedBy: 'delivery',
    changes: [
      {
        module: 'transfer/transfer',
        find: 'this.#cutOff.onPeer(peer, up)',
        put: `this.#cutOff.onPeer(peer, up)
          if (peer.startsWith('router/' + this.#options.setId)) this.degraded = !up`
      },
      {
        module: 'transfer/transfer',
        find: 'this.#deliver(order.payload)',
        put: 'this.degraded || this.#deliver(order.payload)'
      }
    ]
  },
  {
    name: 'empty-copy',
    breaks: 'Pages of history are empty while the home set of the conversation is down.',
    complaint: 'During the outage, all my old messages were gone.',
    scenario: 'brief-set-down.yaml',
    noticedBy: 'reads',
    changes: [
      {
        module: 'route/history-reads',
        find: 'options.onDone(result)',
        put: `options.onDone(place === 'copy' && !range.copy && result.payload
          ? { ...result, payload: { ...result.payload, first: 0, latest: 0, messages: [] } }
          : result)`
      }
    ]
  },
  {
    name: 'times-left-behind',
    breaks: 'Messages lose their time when their slot moves.',
    complaint: 'My old messages are from 1970.',
    scenario: 'many-moves.yaml',
    noticedBy: 'content',
    changes: [
      {
        module: 'router/state/slot-rows',
        find: '{ encodeMessage,',
        put: '{ decodeMessage, encodeMessage,'
      },
      {
        module: 'router/state/slot-rows',
        find: 'msgid, Buffer.from(message))',
        put: 'msgid, encodeMessage({ ...decodeMessage(Buffer.from(message)), atMs: 0 }))'
      }
    ]
  },
  {
    name: 'browsers-to-tcp',
    breaks: 'Gateways redirect browsers to addresses for TCP.',
    complaint: 'Since the cluster has grown, the chat page does not connect.',
    scenario: 'everyday.yaml',
    noticedBy: 'service',
    changes: [
      { module: 'transfer/transfer', find: 'setId, connection.scheme)', put: "setId, 'tcp')" }
    ]
  },
  {
    name: 'expiry-ignored',
    breaks: 'A gateway keeps its connections after its lease has expired.',
    complaint: 'Since the outage, I am shown as offline although I am connected.',
    scenario: 'gateway-freeze',
    noticedBy: 'service',
    changes: [
      {
        module: 'transfer/transfer',
        find: '() => this.#reconnectAll(times.drainMs)',
        put: '() => {}'
      }
    ]
  }
]
