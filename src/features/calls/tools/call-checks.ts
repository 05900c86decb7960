import { reasonOf } from '@ringset/base'
import type { Finding } from '@ringset/control/health'
import type { ClusterControl } from '@ringset/control/interface'
import { fail, ok, warn } from '@ringset/operations/doctor'
import { probeTurn } from './turn-probe.ts'

const check = 'calls'

const wrongAccount = 'Check `calls.phone.user` and `calls.phone.passwordFile`.'
/** What to do about each SIP status. */
const trunkRemedies: Record<number, string> = {
  401: wrongAccount,
  402: 'Check your account balance with the provider.',
  403: `${wrongAccount} The provider may also bar the number, or the address of Janus.`,
  407: wrongAccount,
  488: 'The trunk does not accept the codec. Try the other value of `calls.phone.codec`.',
  503: 'The trunk is unreachable or overloaded. Check `calls.phone.trunk`, and ask the provider.'
}

function refusalFinding({ sipStatus, atMs }: { sipStatus: number; atMs: number }): Finding {
  const minutes = Math.max(Math.round((Date.now() - atMs) / 60_000), 0)
  const text = `the SIP trunk has refused calls with status ${sipStatus}, most recently ${minutes} min ago`
  return warn(check, text, trunkRemedies[sipStatus] ?? 'Ask the provider about this status.')
}

/** One finding for each TURN address, each media server, and each recent refusal of the trunk. */
export async function callChecks(control: ClusterControl): Promise<Finding[]> {
  const servers = await control.api
    .getCallServers({})
    .catch((error: Error & { code?: string }) => error)
  if (servers instanceof Error) {
    // Report only configuration errors. Other checks cover nodes that are outdated or unresponsive.
    return servers.code === 'CONFIG_INVALID'
      ? [fail(check, servers.message, 'Correct `calls.turn.secretFile`.')]
      : []
  }
  const { turnUrls, username, credential, mediaServers, problems, mixerProblems } = servers
  const ofTurn = turnUrls.map(url =>
    probeTurn(url, username, credential).then(
      ({ reachesPrivate }) =>
        reachesPrivate
          ? warn(
              check,
              `users can reach private networks through ${url}`,
              "Add them to coturn's `denied-peer-ip`."
            )
          : ok(check, `made an allocation at ${url}`),
      error =>
        fail(
          check,
          `no allocation at ${url}: ${error.name === 'AbortError' ? 'no answer' : reasonOf(error)}`,
          'Check that coturn is running, that its port is open, and that its secret and its clock match those of the nodes.'
        )
    )
  )
  const ofMedia = mediaServers.map((id, i) =>
    problems[i]
      ? fail(
          check,
          `media server ${id}: ${problems[i]}`,
          'Check Janus, and its entry in `calls.mediaServers`.'
        )
      : ok(check, `media server ${id} is responding`)
  )
  const ofMixers = mediaServers.flatMap((id, i) =>
    mixerProblems[i]
      ? fail(
          check,
          `media server ${id} cannot host phone conferences: ${mixerProblems[i]}`,
          'Enable the Janus plugins `sip` and `audiobridge`, and keep its default `session_timeout`.'
        )
      : []
  )
  return [
    ...(await Promise.all(ofTurn)),
    ...ofMedia,
    ...ofMixers,
    ...servers.trunkRefusals.map(refusalFinding)
  ]
}
