# Three machines without IPv4, whose clients use TCP with TLS. The first one is lost right
# after it has taken an upload.
source /mnt/ringset/test/support/machines/helpers.sh
ringset deploy init --hosts a.example.com,b.example.com,c.example.com --cores 2 --sets 2 --tcp --seaweedfs \
  --public-url https://chat.example.com --certificate fullchain.pem --key privkey.pem
ringset deploy install
export RINGSET_DATA=deploy
healthy
ringset api update-profile uid=eve name=Eve

# send TEXT GATEWAY: as users of both sets, so that some are redirected.
tokens=$(for uid in ann bob cleo dan; do echo "$uid $(ringset user token $uid)"; done)
send() (
  cd /mnt/ringset
  timeout 60 node --input-type=module --eval '
    import { connect } from "ringset/client"
    const [, text, gateway, tokens] = process.argv
    for (const [uid, token] of tokens.split("\n").map(line => line.split(" "))) {
      const client = await connect({ uid, token, addresses: [gateway] })
      await client.send({ to: "eve" }, text)
      await client.close()
    }' "$1" "$2" "$tokens"
)
send before tls://chat.example.com:10101
curl --fail --silent https://chat.example.com/v1/sign-in

mkdir sent
head -c 50000 /dev/urandom >sent/last
until ringset send --as ann --to ann --file sent/last >upload.txt; do sleep 1; done
ip link set port-a down
echo "last $(grep -oP '#\K\d+' upload.txt)" >files.txt
until send after tls://chat.example.com:10201; do sleep 1; done
curl --fail --silent --connect-to ::c.example.com: https://chat.example.com/v1/sign-in
until check_files files.txt; do sleep 1; done
ringset chat history --as eve --with ann
