import { z } from 'zod'
import { absolutePath, yesOrNo } from './fields.ts'

/** Encryption of the ports for clients: those of gateways and entry points. */
export const tls = z.strictObject({
  certificate: absolutePath({
    about:
      'PEM file on each node with the certificate of the ports for clients, followed by those of intermediate authorities. With it, gateways accept `tls://` and `wss://`, and entry points `https://`, instead of the unencrypted forms.',
    tradeOff: 'A changed file is used within ten seconds. Existing connections stay.'
  }),
  key: absolutePath({
    about: 'PEM file on each node with the private key of the certificate.',
    tradeOff: 'Only the user of the node should be able to read it.'
  }),
  allowPlaintext: yesOrNo(false, {
    about:
      'Allows unencrypted ports for clients at addresses other than loopback. Without it, they need a certificate.',
    tradeOff:
      'Anyone on the way can read messages and tokens. Use it if a proxy in the same private network encrypts the connections.'
  })
})
