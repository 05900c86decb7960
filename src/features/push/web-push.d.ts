/** The part of the package that ringset uses. `@types/web-push` describes version 3. */
declare module 'web-push' {
  export function getVapidHeaders(
    audience: string,
    subject: string,
    publicKey: string,
    privateKey: string,
    encoding: 'aes128gcm'
  ): { Authorization: string }

  export function encrypt(
    p256dh: string,
    auth: string,
    payload: string,
    encoding: 'aes128gcm'
  ): { cipherText: Buffer }
}
