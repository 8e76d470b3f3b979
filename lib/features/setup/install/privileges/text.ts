/** Describes what will be created in a cluster and why, as text and as commands to run. Pure. */

import {
  aclCommand,
  DRILL_POOL,
  grantsFor,
  privilegesOf,
  privilegePurposes,
  type OptionalRoles,
  type Role,
} from '../../../../model/cluster/roles.ts';
import { groupBy } from '../../../../util/lists.ts';
import { formatStamp } from '../../../../util/units.ts';
import type { PrivilegePlan } from './plan.ts';

/** Column width: the longest privilege name plus a space. */
const WIDTH = 27;

/** Lines for a terminal of 80 columns. */
export function privilegePlanText(plan: PrivilegePlan): string[] {
  const { user, token, roles, grants } = plan;
  const grantsByPath = groupBy(
    groupBy(grants, ({ role }) => role),
    ([, given]) => [...new Set(given.map(({ path }) => path))].join(', '),
  );
  return [
    ...(plan.createsUser ? [`  user      ${user}`] : []),
    ...(token === null ? [] : [`  token     ${user}!${token}`]),
    ...(token === null || plan.terms.expire === 0
      ? []
      : [`            expires ${formatStamp(plan.terms.expire * 1000)}, as the token policy requires`]),
    ...(plan.createsPool ? [`  pool      ${DRILL_POOL}, for test copies`] : []),
    ...(plan.createsUser || grants.length === 0 ? [] : [`  ${existingUserText(plan)}, and gets`]),
    ...[...grantsByPath].flatMap(([where, given]) => [
      `  privileges on ${where}`,
      ...given.flatMap(([role]) => privilegeLines(role, plan)),
    ]),
    ...roles
      .filter(({ isNew }) => !isNew)
      .flatMap(({ role, lacks }) => [
        `  The role ${role} already exists. Everyone with this role also gets:`,
        ...privilegeLines(role, plan, lacks),
      ]),
  ];
}

function existingUserText({ user, tokens }: PrivilegePlan): string {
  const holders =
    tokens.length === 0
      ? ''
      : `, with ${tokens.length === 1 ? 'its token' : 'its tokens'} ${tokens.join(', ')}`;
  return `${user} already exists${holders}`;
}

function privilegeLines(role: Role, { before9 }: PrivilegePlan, only?: readonly string[]): string[] {
  return Object.entries(privilegePurposes(role, before9))
    .filter(([privilege]) => only?.includes(privilege) ?? true)
    .map(([privilege, purpose]) => `    ${privilege.padEnd(WIDTH)}${purpose}`);
}

/**
 * The equivalent commands for a node of any version. Proxmox VE 8 rejects the privileges of 9, and then runs the part
 * after `||`. `storages`: the backup and restore storages. `isUpdate`: some parts may already exist.
 */
export function privilegeCommands(
  user: string,
  storages: readonly string[],
  isUpdate: boolean,
  optional: OptionalRoles = {},
): string[] {
  const grants = grantsFor(storages, [], optional);
  // The other roles come with Proxmox VE.
  const roles = new Set(grants.map(({ role }) => role).filter((role) => !role.startsWith('PVE')));
  return [
    ...[...roles].map((role) => {
      const wanted = new Set([false, true].map((before9) => privilegesOf(role, before9).join(' ')));
      const all = [...wanted].map((names) => `${role} --privs "${names}"`);
      return [
        ...(isUpdate ? all.map((what) => `pveum role modify ${what} --append 1`) : []),
        ...all.map((what) => `pveum role add ${what}`),
      ].join(' || ');
    }),
    `pveum pool add ${DRILL_POOL}`,
    ...(isUpdate ? [] : [`pveum user add ${user}`]),
    ...grants.map(({ path, role }) => aclCommand(path, role, user)),
    ...(isUpdate ? [] : [`pveum user token add ${user} cli --privsep 0`]),
  ];
}
