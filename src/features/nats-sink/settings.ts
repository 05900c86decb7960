import { type FeatureSettings, text } from '@ringset/control/config'

declare module '@ringset/control/config' {
  interface FeatureSinkFields {
    stream: string
    subject: string
  }
}

export const settings: FeatureSettings = {
  sinkType: {
    name: 'nats',
    about:
      'a NATS JetStream stream, at `nats://…` or `tls://…` (separate multiple URLs with commas); `secretFile` is a credentials file, if the server needs one',
    schemes: ['nats', 'tls'],
    fields: {
      stream: text('RINGSET', 64, {
        about: 'For NATS: name of the stream. It is created if it does not exist.',
        tradeOff: 'Create the stream yourself to choose its replicas and limits.'
      }),
      subject: text('ringset', 128, {
        about: 'For NATS: an event is published to this subject, followed by a dot and its type.',
        tradeOff: 'The stream must include these subjects.'
      })
    }
  }
}
