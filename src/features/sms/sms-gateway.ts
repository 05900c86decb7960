import { errorBlaming, RingsetError } from '@ringset/base'
import { addressOf, type ClusterConfig, isNumberAllowed } from '@ringset/control/config'
import { HttpClient } from '@ringset/net/http'
import type { Collection, Records } from '@ringset/services/records'
import { smsRecords } from './records.ts'

const partsMax = 10
const dayMs = 86_400_000
/**
 * The number of candidate owners for a budget. While a budget's set is down, the first candidate in
 * another set holds a fallback budget.
 */
const budgetOwners = 16
const requestLimits = { timeoutMs: 8_000, answerBytes: 'ignored' } as const
/**
 * The default alphabet of 3GPP TS 23.038, and the characters of its extension, which count twice.
 */
const sevenBitText = /^[ -_a-~\n\r£¥èéùìòÇØøÅåΔΦΓΛΩΠΨΣΘΞÆæßÉ¤¡ÄÖÑÜ§¿äöñüà€]*$/
const extension = /[[\\\]^{|}~€]/g

/** The number of SMS segments that a text needs. */
export function partsOf(text: string): number {
  const [length, single, chained] = sevenBitText.test(text)
    ? [text.replace(extension, '..').length, 160, 153]
    : [text.length, 70, 67]
  return length <= single ? 1 : Math.ceil(length / chained)
}

/** Sends text messages to phones: see docs/operate/company-networks.md. */
export class SmsGateway {
  readonly #config: Pick<ClusterConfig, 'sms'>
  readonly #budgets: Collection<number>
  readonly #wallMs: () => number
  readonly #http = new HttpClient()
  /**
   * The latest charge for each payer. Charges are serialized, because concurrent updates to one
   * record would mostly conflict.
   */
  readonly #lastCharges = new Map<string, Promise<unknown>>()

  /** @param config the live configuration, which is updated in place. */
  constructor(config: Pick<ClusterConfig, 'sms'>, records: Records, wallMs: () => number) {
    this.#config = config
    this.#budgets = records.collection(smsRecords.budget)
    this.#wallMs = wallMs
  }

  /** Throws BAD_REQUEST unless the cluster can send to this number. */
  checkRecipient(to: string): void {
    const { url, urlFile } = this.#config.sms
    if ((url ?? urlFile) === undefined) throw refused('`sms` is not configured')
    if (!/^\+[1-9]\d{6,14}$/.test(to))
      throw refused('a phone number must be + followed by the country code and digits')
    if (!isNumberAllowed(this.#config.sms, to))
      throw refused('the number is not in `sms.allowedPrefixes`, or is in `sms.deniedPrefixes`')
  }

  /**
   * Sends a text, and resolves when the gateway has accepted it. An attempt is charged to the
   * budget even if it fails. Rejects with BAD_REQUEST, RATE_LIMITED and HTTP_FAILED.
   * @param payer identifies the budget to charge. For a tenant, it starts with the tenant's prefix.
   */
  async send(
    payer: string,
    to: string,
    text: string
  ): Promise<{ parts: number; partsLeft: number }> {
    this.checkRecipient(to)
    const parts = partsOf(text)
    if (text === '' || parts > partsMax || !text.isWellFormed())
      throw refused(`a text must fit in 1 to ${partsMax} parts of 153 Latin or 67 other characters`)
    const charge = () => this.#charge(payer, parts)
    const charged = this.#lastCharges.get(payer)?.then(charge, charge) ?? charge()
    this.#lastCharges.set(payer, charged)
    const partsLeft = await charged
    const { status } = await this.#request(to, text).catch(error => {
      throw error.code === 'HTTP_FAILED'
        ? errorBlaming('sms-gateway', error.code, error.message, error)
        : error
    })
    if (status >= 200 && status < 300) return { parts, partsLeft }
    // These two statuses refuse the number or the text.
    const blame = status === 400 || status === 422 ? 'caller' : 'sms-gateway'
    throw errorBlaming(blame, 'HTTP_FAILED', `the SMS gateway returned status ${status}`)
  }

  /** Charges the payer, and returns the remaining budget. */
  async #charge(payer: string, parts: number): Promise<number> {
    const { partsPerDay } = this.#config.sms
    const day = Math.floor(this.#wallMs() / dayMs)
    const endMs = (day + 1) * dayMs
    const add = (used = 0): number => {
      if (used + parts <= partsPerDay) return used + parts
      const retryAfterMs = Math.ceil(endMs - this.#wallMs())
      throw new RingsetError(
        'RATE_LIMITED',
        `the daily quota of ${partsPerDay} SMS parts is exhausted`,
        { retryAfterMs }
      )
    }
    for (let i = 0; i < budgetOwners; i++) {
      const used = await this.#budgets
        .update(`${payer}/${i}`, `${day}`, add, endMs + dayMs)
        .catch(error => {
          if (error.code !== 'SET_UNAVAILABLE') throw error
        })
      if (used !== undefined) return partsPerDay - used
    }
    throw new RingsetError('SET_UNAVAILABLE')
  }

  #request(to: string, text: string) {
    const { sms } = this.#config
    const { from } = sms
    const address = addressOf(sms)
    if (sms.format === 'json') {
      const body = Buffer.from(JSON.stringify({ to, from, text }))
      return this.#http.request(address, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body,
        ...requestLimits
      })
    }
    // Specify the coding. Otherwise Kannel accepts any text but sends question marks.
    const coding = sevenBitText.test(text) ? '0' : '2'
    const query = new URLSearchParams({ to, ...(from && { from }), text, charset: 'UTF-8', coding })
    return this.#http.request(
      `${address}${address.includes('?') ? '&' : '?'}${query}`,
      requestLimits
    )
  }
}

const refused = (text: string): RingsetError => new RingsetError('BAD_REQUEST', text)
