/** The verification of users. */

export { userVerifier } from '../foundation/sign-in/sign-in.ts'
export { demoGroup } from '../foundation/sign-in/user-verifier.ts'
