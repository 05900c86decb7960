import { z } from 'zod'
import { file, line, listOf, networkText, yesOrNo } from './fields.ts'

/** Settings for outbound requests to user-supplied URLs. */
export const outbound = z.strictObject({
  allowedNetworks: listOf(networkText, 64, {
    about:
      'A private IP address or network that user-supplied URLs may reach, even without TLS, such as your own UnifiedPush server.',
    tradeOff: 'Any user can make the nodes send requests to any port on these addresses.'
  }),
  proxyResolves: yesOrNo(false, {
    about:
      'With [`HTTPS_PROXY`](../operate/company-networks.md): pass the hostnames of user-supplied URLs to the proxy. By default the node resolves the hostname, checks the address, and passes the address instead.',
    tradeOff:
      'Needed without public DNS, or if the proxy filters by name. The proxy must then refuse private addresses.'
  })
})

/** The SMTP server for invitations and reset links. */
export const mail = z.strictObject({
  url: line(1_000, {
    about:
      'Address of the [mail server](../operate/company-networks.md#mail): `smtps://HOST`, or `smtp://HOST` for STARTTLS. It may include a port and `USER:PASSWORD@`.',
    tradeOff: 'Use `urlFile` for an address with a password.'
  }),
  urlFile: file({
    about: 'File on each node that contains the address, instead of `url`.',
    tradeOff: "Only the node's system user should be able to read it."
  }),
  from: line(256, {
    about: 'The sender, such as `Team chat <chat@example.com>`.',
    tradeOff: "The server must be allowed to send mail for the sender's domain."
  }),
  allowPlaintext: yesOrNo(false, {
    about: 'Send without TLS. A server on loopback never needs STARTTLS.',
    tradeOff: 'An attacker who intercepts the mail can use its link to take over the account.'
  })
})
