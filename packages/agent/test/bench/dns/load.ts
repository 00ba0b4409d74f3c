// SPDX-License-Identifier: MPL-2.0
// Sends one query to a DNS server on loopback, and repeats it after each response: `load.ts <port> <seconds> <question
// in hex>`.

import { createSocket } from 'node:dgram';

const sockets = 4;
const inFlight = 64;
const [port = '', seconds = '', question = ''] = process.argv.slice(2);
const packet = Buffer.from(question, 'hex');
let answers = 0;
const all = Array.from({ length: sockets }, () => {
  const socket = createSocket('udp4');
  socket.on('message', () => {
    answers += 1;
    socket.send(packet);
  });
  socket.connect(Number(port), '127.0.0.1', () => {
    for (let i = 0; i < inFlight; i++) socket.send(packet);
  });
  return socket;
});
setTimeout(() => {
  console.log(JSON.stringify({ answers }));
  for (const socket of all) socket.close();
}, Number(seconds) * 1_000);
