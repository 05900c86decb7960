import type { MediaState } from '@ringset/protocol/features'

type Kind = 'audio' | 'video'

/** The microphone, and the camera or the screen. Methods reject with the browser's errors. */
export class LocalMedia {
  /** The local preview stream. */
  readonly stream = new MediaStream()
  video: MediaState['video'] = 'off'
  isMuted = false
  /**
   * The microphone is missing or access was denied, so the user only listens. `setMicrophone`
   * retries.
   */
  lacksMicrophone = false
  /** The chosen camera. Undefined for the system default. */
  cameraId: string | undefined
  readonly #onChange: () => void
  /** The sequence number of the latest media request, per track kind. */
  readonly #requests = { audio: 0, video: 0 }
  #isStopped = false

  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  track(kind: string): MediaStreamTrack | null {
    return this.stream.getTracks().find(track => track.kind === kind) ?? null
  }

  setMuted(isMuted: boolean): void {
    this.isMuted = isMuted || this.lacksMicrophone
    for (const track of this.stream.getAudioTracks()) track.enabled = !isMuted
    this.#onChange()
  }

  /** @param deviceId an id from `enumerateDevices`. Defaults to the system's microphone. */
  async setMicrophone(deviceId?: string): Promise<void> {
    const audio = deviceId ? { deviceId: { exact: deviceId } } : true
    const track = await this.#replace('audio', navigator.mediaDevices.getUserMedia({ audio }))
    // Switch to the default microphone if this one is unplugged.
    track?.addEventListener('ended', () => this.setMicrophone().catch(() => this.listenOnly()))
    if (track) this.lacksMicrophone = false
    this.setMuted(this.isMuted)
  }

  /** Continues without a microphone. */
  listenOnly(): void {
    this.lacksMicrophone = true
    this.setMuted(true)
  }

  /** Selects a camera. If video is off, it stays off. */
  async setCamera(deviceId: string): Promise<void> {
    if (this.video === 'camera') await this.setVideo('camera', deviceId)
    this.cameraId = deviceId
  }

  /**
   * Selects the video source. Screen sharing replaces the camera.
   * @param deviceId the camera to use. Defaults to the selected camera.
   */
  async setVideo(source: MediaState['video'], deviceId = this.cameraId): Promise<void> {
    const { mediaDevices } = navigator
    // Chromium ignores the device id unless the constraint is `exact`.
    const video = { width: 640, ...(deviceId && { deviceId: { exact: deviceId } }) }
    const request =
      source === 'off'
        ? undefined
        : source === 'screen'
          ? mediaDevices.getDisplayMedia()
          : mediaDevices.getUserMedia({ video })
    const track = await this.#replace('video', request).catch(error => {
      // If the camera was unplugged, use the system default for the next attempt.
      if (error.name === 'OverconstrainedError') this.cameraId = undefined
      throw error
    })
    if (track === undefined) return
    track?.addEventListener('ended', () => this.setVideo('off'))
    this.cameraId = deviceId
    this.video = source
    this.#onChange()
  }

  stop(): void {
    this.#isStopped = true
    for (const track of this.stream.getTracks()) track.stop()
  }

  /**
   * Returns undefined if the request is outdated: the user may answer a prompt after the call has
   * ended.
   */
  async #replace(kind: Kind, request: Promise<MediaStream> | undefined) {
    const number = ++this.#requests[kind]
    const [track = null] = (await request)?.getTracks() ?? []
    if (this.#isStopped || number !== this.#requests[kind]) return void track?.stop()
    const before = this.track(kind)
    before?.stop()
    if (before) this.stream.removeTrack(before)
    if (track) this.stream.addTrack(track)
    return track
  }
}
