import { backoffMs } from '@ringset/base'
import type { FactorSecrets } from '@ringset/protocol/records'
import { Secret, TOTP } from 'otpauth'
import { hashOf } from '../../sign-in/guesses/known-sources.ts'

const stepMs = 30_000
/**
 * The number of consecutive wrong codes before a lockout. Each further wrong code doubles the
 * lockout.
 * @limit Sign-in and profiles: wrong codes in a row → `CODES_PAUSED`
 */
const wrongCodesMax = 5
const pauseMaxMs = 86_400_000
const recoveryCodeCount = 10
/** Clock skew is detected up to 65 minutes, which covers a missed daylight saving change. */
const skewedSteps = 130
const voidStepsMax = 32

export const newTotpSecret = (): string => new Secret({ size: 20 }).base32

/** The address that authenticator apps read from a QR code. */
export const totpUri = (secret: string, issuer: string, label: string): string =>
  new TOTP({ secret, issuer, label }).toString()

/** Strips the separators that users copy or type. */
export const plainCode = (code: string): string =>
  code.normalize('NFKC').replace(/[\s-]/g, '').toLowerCase()

export const isTotpCode = (code: string): boolean => /^\d{6}$/.test(code)

/** The time step of a valid code (RFC 6238). The clocks may differ by `window` steps. */
export function totpStep(
  secret: string,
  code: string,
  wallMs: number,
  window = 1
): number | undefined {
  if (!isTotpCode(code)) return undefined
  const delta = new TOTP({ secret }).validate({ token: code, timestamp: wallMs, window })
  return delta === null ? undefined : Math.floor(wallMs / stepMs) + delta
}

/** The time step of a code that matches the app's secret but not the current time. */
export function skewedStep(secret: string, code: string, wallMs: number): number | undefined {
  if (totpStep(secret, code, wallMs) !== undefined) return undefined
  return totpStep(secret, code, wallMs, skewedSteps)
}

/**
 * Generates recovery codes. Each has 80 random bits, so it needs neither a slow hash nor an attempt
 * limit.
 */
export function newRecoveryCodes(): { codes: string[]; hashes: string[] } {
  const plain = Array.from({ length: recoveryCodeCount }, () =>
    new Secret({ size: 10 }).base32.toLowerCase()
  )
  return { codes: plain.map(code => code.match(/.{4}/g)!.join('-')), hashes: plain.map(hashOf) }
}

/** The secrets after consuming a code, or undefined if the code is wrong. */
export function afterCode(
  secrets: FactorSecrets,
  code: string,
  wallMs: number
): FactorSecrets | undefined {
  const { totp } = secrets
  const accepted = { ...secrets, wrongCodes: 0, pausedUntilMs: 0 }
  const step = totp && totpStep(totp.secret, code, wallMs)
  if (totp && step && step > totp.usedStep && !secrets.voidSteps?.includes(step))
    return { ...accepted, totp: { ...totp, usedStep: step } }
  const recovery = secrets.recovery.filter(hash => hash !== hashOf(code))
  return recovery.length < secrets.recovery.length ? { ...accepted, recovery } : undefined
}

/**
 * @param skewed the time step of a code that was refused because of clock skew. That code is
 * invalidated.
 */
export function afterWrongCode(
  secrets: FactorSecrets,
  wallMs: number,
  skewed?: number
): FactorSecrets {
  const wrongCodes = secrets.wrongCodes + 1
  const pauseMs = backoffMs(wrongCodes - wrongCodesMax, stepMs, pauseMaxMs)
  return {
    ...secrets,
    ...(skewed && { voidSteps: [...(secrets.voidSteps ?? []), skewed].slice(-voidStepsMax) }),
    wrongCodes,
    pausedUntilMs: wrongCodes < wrongCodesMax ? 0 : wallMs + pauseMs
  }
}
