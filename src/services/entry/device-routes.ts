import { userRoles } from '@ringset/protocol/records'
import { z } from 'zod'
import type { EntryContext } from '../foundation/routes/service.ts'
import { deviceSchema } from '../foundation/sign-in/devices.ts'

const signedOut = z.object({ devices: z.int().describe('Number of devices that were signed out.') })

/** Routes that let users list and revoke their sign-ins. */
export function addDeviceRoutes({ routes, callers, devices, signIns }: EntryContext): void {
  routes.add(
    {
      method: 'GET',
      path: '/me',
      access: 'guest',
      summary: 'The user of the token',
      answer: z.object({ uid: z.string(), role: z.enum(userRoles) })
    },
    async ({ caller }) => ({ uid: caller.uid, role: await callers.roleOf(caller) })
  )
  routes.add(
    {
      method: 'GET',
      path: '/devices',
      access: 'guest',
      isRecovery: true,
      summary: 'The devices on which the user is signed in',
      answer: z.object({ devices: z.array(deviceSchema) })
    },
    async ({ caller }) => ({ devices: await devices.list(caller) })
  )
  routes.add(
    {
      method: 'DELETE',
      path: '/devices/:id',
      access: 'guest',
      isRecovery: true,
      summary: 'Sign a device out: revoke its renewal secret and tokens, and close its connections',
      params: z.object({
        id: z
          .string()
          .regex(/^(\d{1,15}|others)$/)
          .describe('`id` of a device, or `others` for all except this one.')
      }),
      answer: signedOut
    },
    async ({ caller, params: { id } }) => {
      // Do this first, so that a sign-in that finishes in between is listed.
      if (id === 'others') await signIns.cancelPending(caller.uid)
      const count = await devices.signOut(caller, device =>
        id === 'others' ? !device.isCurrent : device.id === Number(id)
      )
      return { devices: count }
    }
  )
  routes.add(
    {
      method: 'POST',
      path: '/logout',
      access: 'public',
      summary: 'Sign this device out, even after its token has expired',
      body: z.object({ renewal: z.string().max(1_024).describe('`renewal` of the sign-in.') }),
      answer: signedOut
    },
    async ({ body }) => ({ devices: Number(await devices.logOut(body.renewal)) })
  )
}
