import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { errorCodes, hostPort, RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { type TargetOptions, withEntry, withExample, withTarget } from '@ringset/operations/cli'
import { clean, note, StopSignals } from '@ringset/operations/terminal'
import { type CallUpdate, type Ingest, roomPlacePrefix } from '@ringset/protocol/features'
import type { Command } from 'commander'

type Post = <T>(name: string, fields: object) => Promise<T>

const syncMs = 2_000

export function configureStream(command: Command): void {
  command
    .description('publish a live stream in a room with ffmpeg')
    .argument('<room>', 'the room')
    .argument('<input...>', 'after `--`: ffmpeg options for an input with video and audio')
    .requiredOption('--as <uid>', 'the publisher')
  withExample(withTarget(command), 'ringset chat call stream lobby --as ann -- -re -i talk.mp4')
  command.action((room: string, input: string[], options: TargetOptions & { as: string }) =>
    withEntry(options.as, options, async client => {
      const device = { place: roomPlacePrefix + room, leg: randomBytes(6).toString('hex'), id: '' }
      const post: Post = (name, fields) =>
        client.request('POST', `calls/${name}`, {
          body: { ...device, ...fields },
          idempotent: true
        })
      device.id = (await post<CallUpdate>('start', { hasVideo: true, hasEncoder: true })).call.id
      note(`live in ${clean(room)}; Ctrl-C ends the stream`)
      await new Encoder(post, input).run().finally(() => post('leave', {}).catch(() => {}))
    })
  )
}

/** Keeps the stream alive, and starts ffmpeg again when the media server changes. */
class Encoder {
  readonly #post: Post
  readonly #input: readonly string[]
  readonly #end = new AbortController()
  #child: ChildProcess | undefined
  #generation = 0
  #feed = 0

  constructor(post: Post, input: readonly string[]) {
    this.#post = post
    this.#input = input
  }

  async run(): Promise<void> {
    const { signal } = this.#end
    new StopSignals().stop.addEventListener('abort', () => this.#end.abort())
    while (!signal.aborted) {
      await this.#step().catch(error => this.#onError(error))
      await pause(syncMs, signal)
    }
    this.#stopChild()
    if (signal.reason instanceof RingsetError) throw signal.reason
  }

  async #step(): Promise<void> {
    const { call } = await this.#post<CallUpdate>('sync', {
      media: { isMuted: false, video: 'camera', feed: this.#feed }
    })
    const { generation, state, reason } = call
    if (state === 'ended') throw new RingsetError('CALL_OVER', `the stream has ended: ${reason}`)
    if (generation === this.#generation)
      return await this.#post('media', { action: 'keep', generation })
    const ingest = await this.#post<Ingest>('media', { action: 'ingest', generation })
    if (this.#feed++ > 0) note('the media server has changed; restarting ffmpeg')
    this.#generation = generation
    this.#stopChild()
    const fail = (text: string) => this.#end.abort(new RingsetError('USAGE', text))
    this.#child = spawn(
      'ffmpeg',
      ['-nostdin', '-loglevel', 'error', ...this.#input, ...outputsOf(ingest)],
      { stdio: ['inherit', 'ignore', 'inherit'] }
    )
      .on('error', ({ message }) => fail(`ffmpeg cannot be started: ${message}`))
      .on('exit', code => (code === 0 ? this.#end.abort() : fail('ffmpeg failed')))
    // Kill ffmpeg on exit, because a second Ctrl-C or a closed pipe skips the usual cleanup.
    process.once('exit', () => this.#child?.kill())
  }

  #onError(error: RingsetError): void {
    if (error.code === 'MEDIA_FAILED') this.#generation = 0
    else if (error.code !== 'NO_ENTRY_POINT' && !errorCodes[error.code].retry)
      this.#end.abort(error)
  }

  #stopChild(): void {
    this.#child?.removeAllListeners('exit').kill('SIGKILL')
  }
}

/** Emit a key frame every second, because a new viewer has to wait for one. */
function outputsOf({ host, audioPort, videoPort, key }: Ingest): string[] {
  const to = (port: number) =>
    `-f rtp -srtp_out_suite AES_CM_128_HMAC_SHA1_80 -srtp_out_params ${key} -rtpflags skip_rtcp srtp://${hostPort(host, port)}?pkt_size=1200`
  return `-vn -c:a libopus -ar 48000 -ac 2 -payload_type 111 ${to(audioPort)}
    -an -c:v libvpx -pix_fmt yuv420p -b:v 1500k -deadline realtime -cpu-used 8 -lag-in-frames 0
    -force_key_frames expr:gte(t,n_forced) -payload_type 96 ${to(videoPort)}`.split(/\s+/)
}
