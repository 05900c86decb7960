import { refusal } from '@ringset/base'

export const errors = {
  STREAM_ENDED: refusal(
    830,
    'The streamed message has ended.',
    'Start a new stream with a different id. Send an empty piece to keep an idle stream open.'
  )
}
