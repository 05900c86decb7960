import { reasonOf } from '@ringset/core/base'
import type { ClusterControl } from '@ringset/server/services/control'
import { type Finding, fail, ok, warn } from './finding.ts'
import { probeTurn } from './turn-probe.ts'

const check = 'calls'

/** One finding for each TURN address and each media server. */
export async function callChecks(control: ClusterControl): Promise<Finding[]> {
  const servers = await control.api
    .getCallServers({})
    .catch((error: Error & { code?: string }) => error)
  if (servers instanceof Error) {
    // Other checks report nodes that are old, or that do not answer.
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
              'Add them to `denied-peer-ip` of coturn.'
            )
          : ok(check, `made an allocation at ${url}`),
      error =>
        fail(
          check,
          `no allocation at ${url}: ${error.name === 'AbortError' ? 'no answer' : reasonOf(error)}`,
          'Check that coturn runs, that its port is open, and that its secret and its clock agree with the nodes.'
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
      : ok(check, `media server ${id} answers`)
  )
  const ofMixers = mediaServers.flatMap((id, i) =>
    mixerProblems[i]
      ? fail(
          check,
          `media server ${id} cannot mix telephones: ${mixerProblems[i]}`,
          'Enable the plugins `sip` and `audiobridge` of Janus, and keep its default `session_timeout`.'
        )
      : []
  )
  return [...(await Promise.all(ofTurn)), ...ofMedia, ...ofMixers]
}
