import { z } from 'zod'
import {
  count,
  type FieldNote,
  file,
  line,
  listOf,
  milliseconds,
  text,
  webAddress,
  word
} from './fields.ts'

const dayMs = 86_400_000
const claimValue = () => z.string().min(1).max(256)
const phrase = (initial: string, { about, tradeOff }: FieldNote) =>
  z.string().min(1).max(1_000).default(initial).meta({ description: about, unit: 'text', tradeOff })
const claim = (about: string) =>
  phrase('groups', {
    about: `${about} It may hold a single value or a list. A path such as \`realm_access.roles\` selects a nested claim.`,
    tradeOff: 'Users must not be able to change this claim. `email` is used only if it is verified.'
  })

/** Settings of the `accounts` sign-in method. */
export const accounts = z.strictObject({
  passwordMinLength: count({
    range: { initial: 12, min: 8, max: 64 },
    about: 'Minimum length of a new password.',
    tradeOff: 'Longer passwords are harder to guess. Existing passwords stay valid.'
  }),
  secondFactor: word(['optional', 'administrators', 'all'], 'optional', {
    about: 'Who needs a passkey or an authenticator app. `administrators` includes viewers.',
    tradeOff: 'Users without a second factor are signed out and must add one at their next sign-in.'
  }),
  linkMs: milliseconds({
    range: { initial: 7 * dayMs, min: 60_000, max: 90 * dayMs },
    plausible: ['1h', '90d'],
    about: 'Default lifetime of links created by `ringset user invite`.',
    tradeOff: 'Anyone who has an unused link can claim the account.'
  }),
  resetLinkMs: milliseconds({
    range: { initial: 4 * 3_600_000, min: 60_000, max: 3 * dayMs },
    plausible: ['5m', '3d'],
    about: 'Default lifetime of links created by `ringset user reset`.',
    tradeOff: "Without a second factor, anyone who has an unused link can read the user's messages."
  })
})

/** Settings of the `oidc` sign-in method. */
export const oidc = z.strictObject({
  issuer: webAddress({
    about: 'Issuer of your OpenID Connect provider, without `/.well-known/openid-configuration`.',
    tradeOff: "The issuer is part of each user's identity: changing it gives all users new uids."
  }),
  clientId: line(1_000, {
    about:
      'Client id registered with the provider. The redirect URI is `entry.publicUrl` + ' +
      '`/v1/oidc/callback`.',
    tradeOff: 'Some providers derive the `sub` claim from the client id.'
  }),
  clientSecretFile: file({
    about: 'File with the client secret.',
    tradeOff: 'Without it, ringset must be registered as a public client with the provider.'
  }),
  name: line(64, {
    about: "Provider name shown on the chat page's sign-in button.",
    tradeOff: 'Without it, the button shows a generic label.'
  }),
  scopes: phrase('openid profile email', {
    about: 'Scopes to request, separated by spaces.',
    tradeOff: 'Many providers send the `groups` claim only if the `groups` scope is requested.'
  }),
  uidPrefix: text('u-', 32, {
    about: 'Prefix of generated uids; the rest is a hash of the issuer and the `sub` claim.',
    tradeOff: 'Use it to place users in a tenant. Changing it gives all users new uids.'
  }),
  admission: z
    .strictObject({
      claim: claim('The claim that decides who may sign in.'),
      values: listOf(claimValue(), 256, {
        about:
          'A user must have one of these claim values to sign in. `"*"` admits all users of ' +
          'the provider.',
        tradeOff: 'Required with `signIn: oidc`.'
      })
    })
    .prefault({}),
  roles: z
    .strictObject({
      claim: claim('The claim that assigns roles.'),
      administrator: listOf(claimValue(), 256, {
        about: 'A claim value that grants the administrator role.',
        tradeOff: 'A device keeps its role until its sign-in expires or is revoked.'
      }),
      guest: listOf(claimValue(), 256, {
        about: 'A claim value that makes the user a guest.',
        tradeOff:
          'An existing member with this value loses access to all groups and their history. Only an administrator can remove the guest role.'
      }),
      member: listOf(claimValue(), 256, {
        about:
          'A claim value that makes the user a member. `"*"` stands for every admitted user who is not a guest. Without this setting, `"*"` applies, but guests cannot be invited. With `"*"`, they can be invited only if `admission.values` lists values.',
        tradeOff: 'Users without this value need another role or a guest invitation.'
      })
        .unwrap()
        .optional(),
      viewer: listOf(claimValue(), 256, {
        about: 'A claim value that grants the viewer role.',
        tradeOff: 'A device keeps its role until its sign-in expires or is revoked.'
      })
    })
    .prefault({})
})
