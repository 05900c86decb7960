import { spawn } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { programPath } from '../programs.ts'
import { levelOf, samplesPerSecond, tonesIn } from './telephones.ts'

const packetSamples = 160
/** The account of kamailio.cfg. */
export const trunkAccount = { host: '127.0.0.1:5070', password: 'the password of the trunk' }

/** Debian's Kamailio as the trunk. Returns the function that stops it. */
export function startKamailio(folder: string): () => void {
  const words = ['-DD', '-E', '-Y', folder, '-l', `udp:${trunkAccount.host}`, '-f']
  const child = spawn(
    programPath('Kamailio'),
    [...words, join(import.meta.dirname, 'kamailio.cfg')],
    { stdio: 'ignore' }
  )
  return () => void child.kill()
}

/** A WAV file with two minutes of a tone, in 16-bit mono. */
function waveOf(hertz: number): Buffer {
  const samples = Int16Array.from({ length: 120 * samplesPerSecond }, (_, i) => levelOf(hertz, i))
  const parts = [
    Buffer.from('RIFF'),
    Uint32Array.of(36 + samples.byteLength),
    Buffer.from('WAVEfmt '),
    Uint32Array.of(16),
    Uint16Array.of(1, 1),
    Uint32Array.of(samplesPerSecond, 2 * samplesPerSecond),
    Uint16Array.of(2, 16),
    Buffer.from('data'),
    Uint32Array.of(samples.byteLength),
    samples
  ]
  return Buffer.concat(
    parts.map(part => Buffer.from(part.buffer, part.byteOffset, part.byteLength))
  )
}

/**
 * Debian's baresip as a telephone, until the test ends. It registers at the trunk, answers, plays a
 * tone, and records what it has decoded.
 */
export async function startBaresip(parent: string, number: string, tone: number) {
  const folder = mkdtempSync(join(parent, 'baresip-'))
  const config = [
    'sip_listen 127.0.0.1:0',
    'net_interface 127.0.0.1',
    `audio_source aufile,${folder}/tone.wav`,
    'audio_player aubridge,speaker',
    `snd_path ${folder}`,
    'module_path /usr/lib/baresip/modules',
    ...['g711', 'aufile', 'aubridge', 'sndfile'].map(name => `module ${name}.so`),
    ...['account', 'menu'].map(name => `module_app ${name}.so`)
  ]
  writeFileSync(join(folder, 'config'), `${config.join('\n')}\n`)
  writeFileSync(join(folder, 'accounts'), `<sip:${number}@${trunkAccount.host}>;answermode=auto\n`)
  writeFileSync(join(folder, 'tone.wav'), waveOf(tone))
  const child = spawn(programPath('baresip'), ['-4', '-s', '-f', folder], { stdio: 'pipe' })
  onTestFinished(() => void child.kill('SIGKILL'))
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', text => {
      output += text
    })
  await expect.poll(() => output).toContain('200 OK')

  /** The last half second of sound. */
  function packets(): number[][] {
    const name = readdirSync(folder).find(file => file.endsWith('-dec.wav'))
    if (name === undefined) return []
    const sound = readFileSync(join(folder, name)).subarray(-2 * 25 * packetSamples)
    const packetAt = (start: number) =>
      Array.from({ length: packetSamples }, (_, i) => sound.readInt16LE(2 * (start + i)))
    return Array.from({ length: sound.length / 2 / packetSamples }, (_, i) =>
      packetAt(i * packetSamples)
    )
  }
  /** `trace` has its log and its SIP messages. */
  return {
    number,
    hears: () => tonesIn(packets()),
    peakLevel: () => Math.max(0, ...packets().flat()),
    trace: () => output,
    hangUp: () => void child.kill()
  }
}
