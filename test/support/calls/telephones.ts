import { spawn } from 'node:child_process'
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { programPath } from '../programs.ts'

/**
 * The digit that selects each behaviour in telephones.xml. `brief` hangs up after a second, and
 * `controlled` when the test calls `hangUp`.
 */
const behaviours = { answers: 1, busy: 2, away: 3, brief: 4, controlled: 5 } as const
/** In Hz. None is a harmonic of another. */
export const tones = [440, 700, 1_150] as const
export const samplesPerSecond = 8_000
const amplitude = 6_000
const headerBytes = 12

/** The linear value of each byte of G.711 A-law. */
const levels = Array.from({ length: 256 }, (_, byte) => {
  const bits = byte ^ 0x55
  const exponent = (bits >> 4) & 7
  const step = ((bits & 15) << 4) + 8
  return (bits & 0x80 ? 1 : -1) * (exponent === 0 ? step : (step + 256) << (exponent - 1))
})
const encode = (value: number): number =>
  levels.reduce(
    (best, level, byte) =>
      Math.abs(level - value) < Math.abs(levels[best]! - value) ? byte : best,
    0
  )
const angleOf = (hertz: number, sample: number) => (2 * Math.PI * hertz * sample) / samplesPerSecond

/** The amplitude of one frequency in a packet. A Hann window separates the tones. */
function amplitudeIn(sound: readonly number[], hertz: number): number {
  const sum = (wave: (angle: number) => number) =>
    sound.reduce((total, level, i) => {
      const weight = Math.sin((Math.PI * i) / sound.length) ** 2
      return total + weight * level * wave(angleOf(hertz, i))
    }, 0)
  return (4 * Math.hypot(sum(Math.cos), sum(Math.sin))) / sound.length
}

/** One sample of a tone. */
export const levelOf = (hertz: number, sample: number): number =>
  amplitude * Math.sin(angleOf(hertz, sample))

/** The tones in most of the last 25 packets, each of which is a list of samples. */
export const tonesIn = (packets: readonly number[][]): number[] =>
  tones.filter(
    hertz =>
      packets.slice(-25).filter(sound => amplitudeIn(sound, hertz) > amplitude / 10).length > 12
  )

/** A trunk that is simulated by sipp. Each of its telephones sends a tone, and listens. */
export function startTrunk(folder: string, port: number) {
  const logFile = join(folder, `trunk-${port}.log`)
  const scenario = fileURLToPath(new URL('telephones.xml', import.meta.url))
  const words = `-i 127.0.0.1 -p ${port} -nostdin -trace_err -trace_logs -log_file`.split(' ')
  const child = spawn(programPath('sipp'), [...words, logFile, '-sf', scenario], {
    stdio: 'ignore',
    cwd: folder
  })
  const sockets: Socket[] = []
  const lines = () => (existsSync(logFile) ? readFileSync(logFile, 'utf8').split('\n') : [])

  async function telephone(behaviour: keyof typeof behaviours, tone: number = tones[0]) {
    const socket = createSocket('udp4').bind(0, '127.0.0.1')
    sockets.push(socket)
    await once(socket, 'listening')
    const number = `+49${behaviours[behaviour]}${socket.address().port}`
    // Each tone has a whole number of periods in a tenth of a second.
    const wave = Array.from({ length: samplesPerSecond / 10 }, (_, i) => encode(levelOf(tone, i)))
    const received: number[][] = []
    let sent = 0
    // The mixer's packets drive the phone's clock.
    socket.on('message', (packet, from) => {
      const sound = packet.subarray(
        headerBytes + (packet[0]! & 0x10 ? 4 + 4 * packet.readUInt16BE(14) : 0)
      )
      received.push(Array.from(sound, byte => levels[byte]!))
      const header = Buffer.from([0x80, 8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1])
      header.writeUInt16BE(received.length & 0xffff, 2)
      header.writeUInt32BE(sent, 4)
      const own = sound.map(() => wave[sent++ % wave.length]!)
      socket.send([header, own], from.port, from.address)
    })
    return {
      number,
      hears: () => tonesIn(received),
      /** Sends sipp a request within the call, which its scenario waits for. */
      hangUp: () => {
        const start = `call to port ${socket.address().port} has the id `
        const id = lines()
          .findLast(line => line.startsWith(start))!
          .slice(start.length)
        const head = ['INFO sip:trunk SIP/2.0', 'To: <sip:trunk>', `Call-ID: ${id}`, 'CSeq: 1 INFO']
        socket.send(`${head.join('\r\n')}\r\n\r\n`, port, '127.0.0.1')
      },
      /** The SIP requests that it has received. An INVITE has its session timer. */
      requests: () =>
        lines()
          .filter(line => line.includes(number))
          .map(line => line.replace(` ${number}`, '').trim())
    }
  }

  function close(): void {
    child.kill('SIGKILL')
    for (const socket of sockets) socket.close()
  }
  return { telephone, close }
}
