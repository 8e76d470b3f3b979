/**
 * In a terminal, Node's test runner forces colored output in the test processes. Their child processes would inherit
 * that, and print different text than they do into a pipe.
 */
if (process.env['NODE_TEST_CONTEXT'] !== undefined) delete process.env['FORCE_COLOR'];
