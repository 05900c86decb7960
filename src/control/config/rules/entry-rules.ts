import { isLoopback } from '@ringset/base'
import { listenHostOf } from '../node-ports.ts'
import { type Rule, rolesOf } from './rule.ts'

/** Rules for the `entry` section, by name. */
export const entryRules: Readonly<Record<string, Rule>> = {
  'demo-on-loopback': (config, report) => {
    if (config.entry.signIn !== 'demo') return
    for (const { node, path } of rolesOf(config, 'entry')) {
      const host = listenHostOf(config.nodes[node]!)
      if (isLoopback(host)) continue
      const text = `listens on ${host}, where anyone could sign in as any user: \`entry.signIn\` must not be \`demo\``
      report(path, text)
    }
  },
  'mail-complete': ({ mail: { url, urlFile, from }, entry }, report) => {
    if ((url ?? urlFile ?? from) === undefined) return
    if ((url === undefined) === (urlFile === undefined) || from === undefined) {
      report(['mail'], 'must have from, and either url or urlFile')
    } else if (url !== undefined && !/^smtps?:\/\//.test(url)) {
      report(['mail', 'url'], 'must begin with smtp:// or smtps://')
    } else if (entry.publicUrl === undefined) report(['mail'], 'needs `entry.publicUrl` for links')
  },
  'demo-without-proxy': ({ entry }, report) => {
    if (entry.signIn !== 'demo' || entry.trustedProxies.length === 0) return
    const text = 'expose the entry points, where anyone could sign in as any user'
    report(['entry', 'trustedProxies'], `${text}: \`entry.signIn\` must not be \`demo\``)
  },
  'jwt-has-one-key': ({ entry: { signIn, jwt } }, report) => {
    if (signIn !== 'jwt') return
    const keys = [jwt.jwksUrl, jwt.publicKeyFile, jwt.secretFile]
    if (keys.filter(key => key !== undefined).length === 1) return
    report(['entry', 'jwt'], 'must have exactly one of jwksUrl, publicKeyFile and secretFile')
  },
  'jwks-for-one-application': ({ entry: { jwt } }, report) => {
    if (jwt.jwksUrl === undefined) return
    if (jwt.issuer !== undefined && jwt.audience !== undefined) return
    const text = 'needs issuer and audience, because a provider signs JWTs for many applications'
    report(['entry', 'jwt', 'jwksUrl'], text)
  },
  'webhook-complete': ({ entry: { signIn, webhook } }, report) => {
    if (signIn !== 'webhook') return
    for (const field of ['url', 'secretFile'] as const) {
      if (webhook[field] === undefined) report(['entry', 'webhook'], `must have ${field}`)
    }
  },
  'oidc-complete': ({ entry: { signIn, oidc, publicUrl } }, report) => {
    if (signIn !== 'oidc') return
    for (const field of ['issuer', 'clientId'] as const) {
      if (oidc[field] === undefined) report(['entry', 'oidc'], `must have ${field}`)
    }
    if (publicUrl === undefined)
      report(['entry'], 'must have publicUrl, where users are redirected after sign-in')
    if (!oidc.scopes.split(' ').includes('openid')) {
      report(['entry', 'oidc', 'scopes'], 'must contain openid')
    }
  },
  'admission-is-explicit': ({ entry: { signIn, oidc } }, report) => {
    if (signIn !== 'oidc' || oidc.admission.values.length > 0) return
    report(
      ['entry', 'oidc', 'admission', 'values'],
      'is empty, so nobody could sign in: list who may, or write ["*"] for everyone'
    )
  },
  'second-factor-has-accounts': ({ entry: { signIn, accounts } }, report) => {
    if (signIn === 'accounts' || accounts.secondFactor === 'optional') return
    report(
      ['entry', 'accounts', 'secondFactor'],
      'must be `optional` unless `signIn` is `accounts`'
    )
  },
  'rule-id-unique': ({ entry: { rules } }, report) => {
    const ids = rules.map(({ id }) => id)
    ids.forEach((id, i) => {
      if (ids.indexOf(id) < i) report(['entry', 'rules', i, 'id'], `${id} is already used`)
    })
  },
  'rule-names-exist': (config, report) => {
    const pools = rolesOf(config, 'transfer').map(({ role }) => role.pool)
    // A rule's tenant may have been added later, so only a running node can check it.
    for (const [i, { pool }] of config.entry.rules.entries()) {
      if (pools.includes(pool)) continue
      const text = `is ${pool}, but the valid values are: ${[...new Set(pools)].join(', ') || 'none'}`
      report(['entry', 'rules', i, 'pool'], text)
    }
  },
  'network-zone-exists': ({ entry, nodes }, report) => {
    const zones = new Set(nodes.map(({ zone }) => zone))
    for (const list of ['networks', 'countries'] as const) {
      for (const [i, { zone, relays }] of entry[list].entries()) {
        if (zones.has(zone) || (zone === 'default' && relays.length > 0)) continue
        const text = `is ${zone}, but the nodes are in ${[...zones].join(', ')}`
        report(['entry', list, i, 'zone'], text)
      }
    }
  },
  'countries-need-database': ({ entry }, report) => {
    if (entry.countries.length === 0 || entry.countryDatabaseFile !== undefined) return
    report(['entry', 'countries'], 'needs `entry.countryDatabaseFile`')
  },
  'sign-in-over-https': ({ entry: { oidc, jwt, webhook } }, report) => {
    const check = (section: string, field: string, url: string | undefined): void => {
      if (url === undefined || url.startsWith('https:')) return
      if (isLoopback(new URL(url).hostname.replace(/^\[|\]$/g, ''))) return
      report(['entry', section, field], 'must be an https URL unless its host is loopback')
    }
    check('oidc', 'issuer', oidc.issuer)
    check('jwt', 'jwksUrl', jwt.jwksUrl)
    check('webhook', 'url', webhook.url)
  }
}
