/** In simulated time, and in the process whose turn it is. */
export const sleep = (ms: number): Promise<void> => new Promise((ok) => setTimeout(ok, ms));
