import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { freePorts } from '@ringset/operations/launch'
import { vi } from 'vitest'
import { programPath } from './programs.ts'

function reach(port: number): Promise<Socket> {
  const attempt = async () => {
    const socket = connect(port, '127.0.0.1').on('error', () => {})
    await once(socket, 'connect')
    return socket
  }
  return vi.waitFor(attempt, { timeout: 30_000 })
}

/** Kannel, with the test as its message centre. `parts` has the bytes of each short message. */
export async function startKannel(folder: string) {
  const [admin, boxes, centre, sending] = await freePorts(4)
  const file = join(folder, 'kannel.conf')
  writeFileSync(
    file,
    `group = core
admin-port = ${admin}
admin-interface = 127.0.0.1
admin-password = secret
smsbox-port = ${boxes}
smsbox-interface = 127.0.0.1

group = smsc
smsc = fake
port = ${centre}
our-host = 127.0.0.1

group = smsbox
bearerbox-host = 127.0.0.1
sendsms-port = ${sending}
sendsms-interface = 127.0.0.1

group = sendsms-user
username = chat
password = secret
max-messages = 10
concatenation = true
`
  )
  const start = (name: 'bearerbox' | 'smsbox') =>
    spawn(programPath(name), [file], { stdio: 'ignore', timeout: 300_000 })
  const processes = [start('bearerbox')]
  const parts: { to: string; bytes: Buffer }[] = []
  createInterface(await reach(centre!))
    .on('error', () => {})
    .on('line', line => {
      const [, to = '', kind, data = ''] = /^\S+ (\S+) (?:udh \S+ )?(\S+) (.*)/.exec(line)!
      parts.push({
        to,
        bytes:
          kind === 'text'
            ? Buffer.from(data)
            : Buffer.from(unescape(data.replaceAll('+', ' ')), 'latin1')
      })
    })
  await reach(boxes!).then(socket => socket.destroy())
  processes.push(start('smsbox'))
  const status = async () => (await fetch(`http://127.0.0.1:${sending}/`)).text()
  await vi.waitFor(status, { timeout: 30_000 })
  const url = `http://127.0.0.1:${sending}/cgi-bin/sendsms?username=chat&password=secret`
  return { url, parts, close: () => processes.map(one => one.kill('SIGKILL')) }
}
