import { EventEmitter, once } from 'node:events'
import { connect } from 'node:net'
import { type Send, userName } from './contender.ts'
import type { Sandbox } from './sandbox.ts'

export const domain = 'localhost'
export const password = 'password'

const resource = 'compare'
const streamManagement = "xmlns='urn:xmpp:sm:3'"
const header = `<stream:stream xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams' to='${domain}' version='1.0'>`

/**
 * Signs a user in (RFC 6120), with acknowledgements in both directions (XEP-0198). The client only
 * splits the stream into tags: a complete XMPP library would take CPU time from the server.
 */
export async function connectXmpp(
  sandbox: Sandbox,
  port: number,
  user: number,
  onMessage: (text: string) => void
): Promise<Send> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true }).setEncoding('utf8')
  sandbox.defer(() => socket.destroy())
  socket.on('error', sandbox.fail)
  socket.on('end', () => sandbox.fail(new Error('ejabberd has closed a connection.')))
  /** Emits the name of each tag, with the tag and the text before it. */
  const tags = new EventEmitter()
  let rest = ''
  socket.on('data', chunk => {
    const pieces = (rest + chunk).split('>')
    rest = pieces.pop()!
    for (const piece of pieces) {
      const [text, tag = ''] = piece.split('<')
      const name = tag.split(' ', 1)[0]!
      if (/^(failure|error|stream:error)$/.test(name)) sandbox.fail(new Error(`ejabberd: ${chunk}`))
      else tags.emit(name, tag, text)
    }
  })

  const credentials = btoa(`\0${userName(user)}\0${password}`)
  const handshake = [
    [header, '/stream:features'],
    [
      `<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='PLAIN'>${credentials}</auth>`,
      'success'
    ],
    [header, '/stream:features'],
    [
      `<iq id='bind' type='set'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'><resource>${resource}</resource></bind></iq>`,
      '/iq'
    ],
    [`<enable ${streamManagement}/>`, 'enabled']
  ] as const
  for (const [request, response] of handshake) {
    socket.write(request)
    await once(tags, response)
  }

  const unacknowledged: (() => void)[] = []
  let acknowledged = 0
  let received = 0
  tags.on('/body', (_, text) => onMessage(text))
  tags.on('/message', () => received++)
  tags.on('r', () => socket.write(`<a ${streamManagement} h='${received}'/>`))
  tags.on('a', tag => {
    const handled = Number(/ h=.(\d+)/.exec(tag)![1])
    for (; acknowledged < handled; acknowledged++) unacknowledged.shift()!()
  })
  return (to, text, id) => {
    const address = `${userName(to)}@${domain}/${resource}`
    socket.write(
      `<message id='${id}' to='${address}' type='chat'><body>${text}</body></message><r ${streamManagement}/>`
    )
    return new Promise<void>(resolve => unacknowledged.push(resolve))
  }
}
