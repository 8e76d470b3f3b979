/** A mock smart plug. Tests see the requests and set the responses. */

import { MockAgent } from 'undici';
import type { FenceConfig } from '../../../lib/model/inventory/fence.ts';
import type { ActEnvironment } from './environment.ts';

export class Plug {
  power: 'on' | 'off' = 'on';
  /** Called when the plug receives the off command. */
  onOff: () => void = () => (this.power = 'off');
  readonly orders: string[] = [];
  /** The plug executes commands, but responds with 500. */
  confused = false;

  constructor(bench: ActEnvironment) {
    const agent = new MockAgent();
    agent.disableNetConnect();
    const pool = agent.get('http://192.0.2.9');
    pool
      .intercept({ path: '/status', method: 'GET' })
      .reply(200, () => ({ power: this.power }))
      .persist();
    pool
      .intercept({ path: '/off', method: 'POST' })
      .reply(() => {
        this.orders.push('off');
        this.onOff();
        return { statusCode: this.confused ? 500 : 200, data: {} };
      })
      .persist();
    bench.plugs = agent;
  }
}

export const PLUG_CONFIG: FenceConfig = {
  driver: 'http',
  off: { url: 'http://192.0.2.9/off', method: 'POST' },
  status: { url: 'http://192.0.2.9/status', method: 'GET', field: 'power', off: 'off' },
  user: 'admin',
  password: { kind: 'env', name: 'PLUG_PASSWORD' },
  timeoutMs: 1000,
};
