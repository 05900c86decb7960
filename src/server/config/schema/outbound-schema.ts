import { z } from 'zod'
import { count, file, line, listOf, networkText, webAddress, word, yesOrNo } from './fields.ts'
import { numberPrefix } from './number-prefixes.ts'

/** Requests to addresses that users supply. */
export const outbound = z.strictObject({
  allowedNetworks: listOf(networkText, 64, {
    about:
      'An IP address or network that addresses supplied by users may reach although it is not public, also without TLS. For example, that of your own UnifiedPush server.',
    tradeOff: 'Each user can make the nodes send requests to every port of these addresses.'
  }),
  proxyResolves: yesOrNo(false, {
    about:
      'With [`HTTPS_PROXY`](../operate/company-networks.md): pass the names in addresses supplied by users to the proxy. By default the node looks a name up, checks the result, and passes that.',
    tradeOff:
      'Needed without public DNS, or if the proxy filters by name. The proxy must then refuse private addresses.'
  })
})

export const linkPreviews = z.strictObject({
  enabled: yesOrNo(true, {
    about:
      'Whether entry points fetch [previews of links](../reference/rules.md#link-previews) for senders.',
    tradeOff: 'The linked site learns the address of the node, and when the link was sent.',
    isSettable: true
  }),
  allowedNetworks: listOf(networkText, 64, {
    about:
      'An IP address or network whose pages get previews although it is not public, also without TLS. `outbound.allowedNetworks` does not apply to previews.',
    tradeOff: 'Each user can request every page there, and read its title and description.'
  })
})

/** The SMTP server for invitations and reset links. */
export const mail = z.strictObject({
  url: line(1_000, {
    about:
      'Address of the [mail server](../operate/company-networks.md#mail): `smtps://HOST`, or `smtp://HOST` for STARTTLS. It may have a port, and `USER:PASSWORD@`.',
    tradeOff: 'Use `urlFile` for an address with a password.'
  }),
  urlFile: file({
    about: 'File on each node that contains the address, instead of `url`.',
    tradeOff: 'Only the user of the node should be able to read it.'
  }),
  from: line(256, {
    about: 'The sender, such as `Team chat <chat@example.com>`.',
    tradeOff: 'The server must be allowed to send for its domain.'
  }),
  allowPlaintext: yesOrNo(false, {
    about: 'Send without TLS. A server on loopback never needs STARTTLS.',
    tradeOff: 'An attacker who intercepts the mail can use its link to take over the account.'
  })
})

/** The HTTP gateway for text messages to phones. */
export const sms = z.strictObject({
  url: webAddress({
    about: 'Address of the [SMS gateway](../operate/company-networks.md#sms).',
    tradeOff: 'Use `urlFile` for an address with a password.'
  }),
  urlFile: file({
    about: 'File on each node that contains the address, instead of `url`.',
    tradeOff: 'Only the user of the node should be able to read it.'
  }),
  format: word(['kannel', 'json'], 'kannel', {
    about: '`kannel`: its `sendsms` interface. `json`: a POST with `to`, `from` and `text`.',
    tradeOff: 'Providers with another interface need Kannel or an adapter.'
  }),
  from: line(20, {
    about: 'The number or name of the sender.',
    tradeOff: 'Without it, the gateway chooses one.'
  }),
  allowedPrefixes: listOf(numberPrefix, 256, {
    about:
      'The beginning of the numbers that may get messages, such as `"+49"`. At least one is required.',
    tradeOff: '`"+"` allows all, including expensive ones.'
  }),
  deniedPrefixes: listOf(numberPrefix, 256, {
    about: 'An exception to `allowedPrefixes`, such as `"+49900"` for premium numbers.',
    tradeOff: 'A denied prefix wins over every allowed one.'
  }),
  partsPerDay: count({
    range: { initial: 100, min: 0, max: 1_000_000 },
    about:
      'The quota of each API key, and that of all operators, for a day in UTC. A long text has several parts.',
    tradeOff: 'It limits the cost of a stolen key.',
    isSettable: true
  })
})
