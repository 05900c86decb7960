import { errorBlaming, RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import type { ClusterConfig } from '@ringset/control/config'
import { HttpClient, textOfBody } from '@ringset/net/http'
import { PrefixScheduler } from './guesses/prefix-queue.ts'
import { readSecretFile } from './secret-file.ts'
import { userClaims, type VerifyUser } from './user-verifier.ts'
import { checkVisibleUid } from './visible-uid.ts'

/** Size of a sign-in webhook response. At the limit: `UNREACHABLE`. */
const answerBytesMax = 16 * 1024
/** The maximum number of requests in progress. */
const requestsMax = 256

/**
 * Sends credentials to an operator's service. It responds with 200 and `{"uid": "…"}`, or 401 or
 * 403.
 */
export function webhookVerifier(settings: ClusterConfig['entry']['webhook']): VerifyUser {
  const { url, secretFile, timeoutMs } = settings
  const authorization = `Bearer ${readSecretFile(secretFile!)}`
  const requests = new PrefixScheduler(requestsMax)
  const http = new HttpClient()

  const ask = async (body: string): Promise<{ status: number; text: string }> => {
    const answer = await http.request(url!, {
      method: 'POST',
      headers: { authorization, 'content-type': 'application/json' },
      body: Buffer.from(body),
      timeoutMs,
      answerBytes: answerBytesMax
    })
    const { status, headers } = answer
    // Decode strictly, because replacing invalid bytes could map two users to the same uid.
    const text = status === 200 ? await textOfBody(answer.body, headers['content-type']) : ''
    return { status, text }
  }

  return async ({ user, password, credential }, path) => {
    const body = JSON.stringify({ user, password, credential })
    const { status, text } = await requests.run(path, () => ask(body).catch(unavailable))
    if (status === 401 || status === 403) throw new RingsetError('SIGN_IN_REFUSED')
    const fields = (status === 200 && parseJson<Record<string, unknown>>(text)) || {}
    const { uid } = fields
    if (uid !== undefined) {
      checkVisibleUid(uid, 'the uid from the sign-in service')
      return { uid, claims: userClaims(fields) }
    }
    const wanted = status === 200 ? ' without a uid' : ''
    return unavailable(new Error(`it returned status ${status}${wanted}`))
  }
}

function unavailable(cause: unknown): never {
  const text = 'the sign-in service did not respond as expected'
  throw errorBlaming('sign-in-service', 'UNREACHABLE', text, cause)
}
