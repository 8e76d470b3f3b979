/**
 * Import this first. Nearly all objects of the program's start survive, so V8 would enlarge its young generation by
 * 14 MB that a poll does not need. It may grow again once the program has started.
 */

// Node's own modules load more slowly once a flag has changed.
import 'node:child_process';
import 'node:crypto';
import 'node:https';
import 'node:zlib';
import { setFlagsFromString } from 'node:v8';

setFlagsFromString('--semi-space-growth-factor=1');
setImmediate(() => setFlagsFromString('--semi-space-growth-factor=2'));
