import { reasonOf } from '@ringset/base'
import { addressOf, archiveOf, type ClusterConfig } from '@ringset/control/config'

interface Verdict {
  /** Set if the nodes would refuse the archive's server. It says what to add to the URL. */
  readonly problem?: string
  /** Set if this machine cannot tell, with the reason. */
  readonly doubt?: string
}

/** Tries whether nodes with this configuration can verify their archive's server. */
export async function checkArchiveServer(config: ClusterConfig): Promise<Verdict> {
  const archive = archiveOf(config)
  if (archive === undefined) return {}
  const { tryVerification } = await import('@ringset/services/adapters')
  const doubt = (reason: string) => ({
    doubt: `the archive's certificate was not checked: ${reason}`
  })
  try {
    const outcome = await tryVerification(addressOf(archive))
    if (outcome === 'unreachable') return doubt('its server does not answer this machine')
    if (outcome === 'passed') return {}
    return { problem: `${outcome.problem}${archive.urlFile ? `, in ${archive.urlFile}` : ''}` }
  } catch (error) {
    return doubt(reasonOf(error))
  }
}
