import { useLayoutEffect, useState } from 'preact/hooks'
import type { ConversationProps } from '../conversation/conversation-props.ts'
import { lazy } from '../lazy.tsx'

const Streams = lazy(
  async () => (await import('./streams.tsx')).Streams,
  () => null
)

/** Loads the code for streamed messages when a conversation has one. */
export function OpenStreams(props: ConversationProps) {
  const [isNeeded, setNeeded] = useState(false)
  useLayoutEffect(() => {
    const { client } = props.chat
    const { session } = props.open.live
    if (props.open.peer?.endsWith(':bot') === false) return
    client.request<{ streams: unknown[] }>('POST', 'list-streams', { body: { session } }).then(
      found => found.streams[0] && setNeeded(true),
      () => {}
    )
    return client.on('signal', ({ piece }) => piece && setNeeded(true))
  }, [])
  return isNeeded && <Streams {...props} />
}
