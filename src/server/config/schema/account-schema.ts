import { z } from 'zod'
import {
  count,
  everyone,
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
    about: `${about} It has one value or a list. A path such as \`realm_access.roles\` names a nested claim.`,
    tradeOff: 'Users must not be able to change it. `email` counts only if it is verified.'
  })

/** Settings of the sign-in method `accounts`. */
export const accounts = z.strictObject({
  passwordMinLength: count({
    range: { initial: 12, min: 8, max: 64 },
    about: 'Least number of characters of a new password.',
    tradeOff: 'More resists guessing better. Existing passwords stay valid.'
  }),
  secondFactor: word(['optional', 'administrators', 'all'], 'optional', {
    about: 'Who needs a passkey or an authenticator app. `administrators` includes viewers.',
    tradeOff: 'Users who have none are signed out, and add one at their next sign-in.'
  }),
  linkMs: milliseconds({
    range: { initial: 7 * dayMs, min: 60_000, max: 90 * dayMs },
    about: 'Default lifetime of the links of `ringset user invite`.',
    tradeOff: 'Anyone who has an unused link can take the account.'
  }),
  resetLinkMs: milliseconds({
    range: { initial: 4 * 3_600_000, min: 60_000, max: 3 * dayMs },
    about: 'Default lifetime of the links of `ringset user reset`.',
    tradeOff: 'Without a second factor, anyone who has an unused link can read the messages.'
  })
})

/** Settings of the sign-in method `oidc`. */
export const oidc = z.strictObject({
  issuer: webAddress({
    about: 'Issuer of your OpenID Connect provider, without `/.well-known/openid-configuration`.',
    tradeOff: 'It is part of the identity of users: with another issuer, all get new uids.'
  }),
  clientId: line(1_000, {
    about:
      'Id of ringset at the provider. Its redirect URI is `entry.publicUrl` + `/v1/oidc/callback`.',
    tradeOff: 'With some providers, the subjects of users depend on it.'
  }),
  clientSecretFile: file({
    about: 'File with the client secret.',
    tradeOff: 'Without it, ringset must be a public client at the provider.'
  }),
  name: line(64, {
    about: 'Name of the provider on the button of the chat page.',
    tradeOff: 'Without it, the button has a general text.'
  }),
  scopes: phrase('openid profile email', {
    about: 'Scopes to request, separated by spaces.',
    tradeOff: 'Many providers send the claim `groups` only with a scope of that name.'
  }),
  uidPrefix: text('u-', 32, {
    about: 'Begin of the uids, which continue with a hash of issuer and subject.',
    tradeOff: 'It can place the users in a tenant. After a change, all users get new uids.'
  }),
  admission: z
    .strictObject({
      claim: claim('The claim that decides who may sign in.'),
      values: listOf(claimValue(), 256, {
        about: 'A user needs one of these values. `"*"` admits all users of the provider.',
        tradeOff: 'An empty list is a deprecated form of `"*"`.'
      })
    })
    .prefault({}),
  roles: z
    .strictObject({
      claim: claim('The claim that gives roles.'),
      administrator: listOf(claimValue(), 256, {
        about: 'A value that gives the role administrator.',
        tradeOff: 'A device keeps its role until its sign-in ends.'
      }),
      guest: listOf(claimValue(), 256, {
        about: 'A value that makes the user a guest.',
        tradeOff:
          'A member with it loses all groups and their history. Only an administrator ends the role.'
      }),
      member: listOf(claimValue().meta({ initial: everyone }), 256, {
        about:
          'A value that makes the user a member. `"*"` stands for every admitted user who is not a guest.',
        tradeOff: 'Users without it need another role or a guest invitation.'
      })
        .unwrap()
        .default([everyone]),
      viewer: listOf(claimValue(), 256, {
        about: 'A value that gives the role viewer.',
        tradeOff: 'A device keeps its role until its sign-in ends.'
      })
    })
    .prefault({})
})
