module example.com/checked

go 1.22

require github.com/antithesishq/antithesis-sdk-go v0.4.3
