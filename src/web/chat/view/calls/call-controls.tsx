import type { Call } from '@ringset/sdk/calls'
import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { callTexts } from '../../language/call-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { PageError } from '../../model/explanation.ts'
import { CameraIcon, Icon, SettingsIcon } from '../icons.tsx'

interface ControlProps {
  readonly chat: Chat
  readonly call: Call
  readonly speaker: string
  onSpeaker(deviceId: string): void
}

function report({ notices }: Chat, change: Promise<void>): void {
  void notices.attempt(() =>
    change.catch(() => Promise.reject(new PageError(callTexts().noDevice)))
  )
}

/** The controls for the microphone, camera, screen sharing and device selection. */
export function CallControls(props: ControlProps) {
  const texts = callTexts()
  const { media, info } = props.call
  const [showsDevices, setShowsDevices] = useState(false)
  const toggle = (source: 'camera' | 'screen') => () => {
    const change = media.setVideo(media.video === source ? 'off' : source).catch(error => {
      // Chromium uses the same error name when the operating system denies access.
      const isCancelled =
        source === 'screen' && error.name === 'NotAllowedError' && !/system/.test(error.message)
      if (!isCancelled) throw error
    })
    report(props.chat, change)
  }
  const toggleMicrophone = (): void => {
    if (!media.lacksMicrophone) media.setMuted(!media.isMuted)
    else
      report(
        props.chat,
        media.setMicrophone().then(() => media.setMuted(false))
      )
  }
  const hasVideo = info?.kind !== 'phone'
  return (
    <>
      {showsDevices && <Devices {...props} />}
      <Toggle label={texts.mute} isOn={media.isMuted} onClick={toggleMicrophone}>
        <Icon>
          <rect x="7.5" y="2.5" width="5" height="9" rx="2.5" />
          <path d={`M4.5 9a5.5 5.5 0 0 0 11 0M10 14.5v3${media.isMuted ? 'M3 3l14 14' : ''}`} />
        </Icon>
      </Toggle>
      {hasVideo && (
        <Toggle label={texts.camera} isOn={media.video === 'camera'} onClick={toggle('camera')}>
          <CameraIcon />
        </Toggle>
      )}
      {hasVideo && 'getDisplayMedia' in Object(navigator.mediaDevices) && (
        <Toggle label={texts.screen} isOn={media.video === 'screen'} onClick={toggle('screen')}>
          <Icon>
            <rect x="2.5" y="4" width="15" height="10" rx="2" />
            <path d="M7 17h6" />
          </Icon>
        </Toggle>
      )}
      <Toggle
        label={texts.devices}
        isOn={showsDevices}
        onClick={() => setShowsDevices(!showsDevices)}
      >
        <SettingsIcon />
      </Toggle>
    </>
  )
}

function Toggle({
  label,
  isOn,
  ...rest
}: {
  label: string
  isOn: boolean
  onClick(): void
  children: ComponentChildren
}) {
  return (
    <button
      type="button"
      class="call-toggle"
      title={label}
      aria-label={label}
      aria-pressed={isOn}
      {...rest}
    />
  )
}

function Devices({ chat, call: { media }, speaker, onSpeaker }: ControlProps) {
  const [devices, setDevices] = useState<MediaDeviceInfo[]>([])
  useEffect(() => {
    const { mediaDevices } = navigator
    // `mediaDevices` is unavailable without HTTPS.
    if (!mediaDevices) return undefined
    const list = () => void mediaDevices.enumerateDevices().then(setDevices)
    list()
    mediaDevices.addEventListener('devicechange', list)
    return () => mediaDevices.removeEventListener('devicechange', list)
  }, [media.video])
  const idOf = (kind: string) => media.track(kind)?.getSettings().deviceId
  const fields = [
    ['audioinput', idOf('audio'), (id: string) => report(chat, media.setMicrophone(id))],
    [
      'videoinput',
      media.cameraId ?? idOf('video'),
      (id: string) => report(chat, media.setCamera(id))
    ],
    ['audiooutput', speaker || 'default', onSpeaker]
  ] as const
  return (
    <div class="call-devices">
      {fields.map(([kind, value, choose]) => {
        const offered = devices.filter(device => device.kind === kind && device.deviceId !== '')
        return (
          offered.length > 0 && (
            <label key={kind}>
              {callTexts().kinds[kind]}
              <select value={value ?? ''} onChange={event => choose(event.currentTarget.value)}>
                {offered.map(({ deviceId, label }) => (
                  <option key={deviceId} value={deviceId}>
                    {label}
                  </option>
                ))}
              </select>
            </label>
          )
        )
      })}
    </div>
  )
}
