#!/bin/sh
# Creates the certificates, password files and service files of cases.txt in the current folder.
# The arguments are the server's IP address and port.
set -eu
umask 077
host=$1 port=$2 days=2

# issue NAME COMMON_NAME ISSUER [EXTENSIONS] writes NAME.crt with its chain, and NAME.key unless it exists.
# A certificate without extensions has X.509 version 1. From OpenSSL 3.2, only `req -x509v1` writes those.
issue() {
    [ -f "$1.key" ] || openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1.key"
    openssl req -new -key "$1.key" -subj "/CN=$2" -out request.csr
    signer="-CA $3.crt -CAkey $3.key"
    [ "$1" != "$3" ] || signer="-key $1.key"
    if [ $# = 4 ]; then
        printf '%b\n' "$4" >extensions.cnf
        openssl x509 -req -in request.csr $signer -days $days -extfile extensions.cnf -out "$1.crt"
    elif openssl req -help 2>&1 | grep -q x509v1; then
        openssl req -x509v1 -config /dev/null -in request.csr $signer -days $days -out "$1.crt"
    else
        openssl x509 -req -in request.csr $signer -days $days -out "$1.crt"
    fi
    [ $# = 4 ] || openssl x509 -in "$1.crt" -noout -text | grep -q 'Version: 1 '
    [ "$3" = "$1" ] || [ "$3" = ca ] || cat "$3.crt" >>"$1.crt"
}

is_ca='basicConstraints=critical,CA:TRUE'
openssl genpkey -algorithm RSA -out ca.key
issue ca 'Test CA' ca "$is_ca"
# This CA has the same name, so only a signature tells the two apart.
issue other-ca 'Test CA' other-ca "$is_ca"
issue intermediate Intermediate ca "$is_ca,pathlen:0"
issue too-deep 'Too deep' intermediate "$is_ca"
issue no-ca 'No CA' ca 'basicConstraints=CA:FALSE'
issue constrained Constrained ca "$is_ca\nnameConstraints=permitted;DNS:example.org"

openssl genpkey -algorithm RSA -out v1.key
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-521 -out p521.key
issue v3 ignored.example.com ca "subjectAltName=DNS:db.example.com,DNS:*.db.example.com,IP:$host"
issue v3-common-name '*.example.com' ca 'basicConstraints=CA:FALSE'
issue v3-constrained db.example.com constrained 'basicConstraints=CA:FALSE'
issue p521 db.example.com ca 'subjectAltName=DNS:db.example.com'
issue v1 db.example.com ca
issue v1-self-signed "$host" v1-self-signed
for issuer in intermediate too-deep no-ca constrained; do
    issue "v1-$issuer" db.example.com "$issuer"
done
(days=-1 && issue v1-expired db.example.com ca)

issue carol carol ca 'extendedKeyUsage=clientAuth'
issue carol-v1 carol ca
openssl pkey -in carol.key -outform DER -out carol.der
openssl pkey -in carol.key -aes128 -passout pass:secret -out carol-encrypted.key
cp carol.key carol-readable.key
chmod 644 carol-readable.key

mkdir -p home/empty home/login/.postgresql home/other-ca/.postgresql home/no-key/.postgresql
mkdir -p home/crl/.postgresql
cp ca.crt home/login/.postgresql/root.crt
cp carol.crt home/login/.postgresql/postgresql.crt
cp carol.key home/login/.postgresql/postgresql.key
touch index.txt
printf '[ca]\ndefault_ca=test\n[test]\ndatabase=index.txt\ndefault_md=sha256\n' >ca.cnf
openssl ca -config ca.cnf -cert ca.crt -keyfile ca.key -gencrl -crldays 2 -out home/crl/.postgresql/root.crl
cp other-ca.crt home/other-ca/.postgresql/root.crt
cp carol.crt home/no-key/.postgresql/postgresql.crt

cat >passwords <<END
# The first line that matches counts.
$host:1:*:alice:wrong
$host:$port:template1:alice:wrong
wrong.example.com:*:*:*:wrong
$host:$port:cordboard:alice:se\\:cret
db.example.com:*:*:alice:se\\:cret
*:*:*:*:wrong
END
cp passwords home/login/.pgpass
cp passwords readable-passwords
chmod 644 readable-passwords

cat >pg_service.conf <<END
# A comment.
[other]
user=nobody

[history]
host=$host
port=$port
dbname=cordboard
user=tls_only
sslmode=require
END
sed s/tls_only/cordboard/ pg_service.conf >home/login/.pg_service.conf
