/** The names of all commands, in the order of the help text. */
export const commandNames = [
  'up',
  'down',
  'console',
  'status',
  'top',
  'doctor',

  'node',
  'relay',
  'roll',
  'upgrade',
  'backup',
  'restore',
  'takeover',
  'open',
  'resume',
  'archive',
  'deploy',
  'machine',
  'files',
  'pki',
  'router',
  'arbiter',
  'transfer',
  'zone',
  'set',
  'slot',
  'autoscale',
  'pin',
  'tenant',
  'grey',
  'table',
  'route',
  'lbs',
  'user',
  'token',
  'request',
  'profile',
  'privacy',
  'push',
  'send',
  'listen',
  'history',
  'search',
  'chat',
  'message',
  'thread',
  'conversation',
  'group',
  'call',
  'room',
  'key',
  'bot',
  'webhook',
  'import',
  'events',
  'bench',
  'sim',
  'chaos',
  'lab',
  'check',
  'config',
  'explain',
  'completion'
]

const call = new RegExp(`(?<![\\w./-]|npx )ringset(?= (${commandNames.join('|')})\\b)`, 'g')

/** How to call this program again. Neither npm nor an unpacked archive is on the PATH. */
export function program(): string {
  const { npm_command: npm, RINGSET_PROGRAM: path } = process.env
  return path ?? (npm === undefined ? 'ringset' : 'npx ringset')
}

/** Changes the commands in a text, such as `ringset up`, so that the reader can copy them. */
export function withProgram(text: string): string {
  return text.replaceAll(call, program)
}
