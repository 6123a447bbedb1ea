# The services of the Procfile, from an image. Name this file in --target.
services:
  bank:
    image: python:3.11
    command: [python3, -uIS, /app/bank]
    working_dir: /data
    environment: { CHARGE: null }
    volumes: [{ type: bind, source: ./helper_bank, target: /app/bank, read_only: true }]
  proxy:
    image: python:3.11
    command: [python3, -uIS, /app/proxy]
    volumes: [{ type: bind, source: ./helper_proxy, target: /app/proxy, read_only: true }]
